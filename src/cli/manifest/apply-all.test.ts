import { expect, test } from 'vitest';
import { errorBody } from '../../api/errors.ts';
import { CodedError, type ErrorCode } from '../../core/model/errors.ts';
import { formatError } from '../report-error.ts';
import { refuse } from './apply-all.ts';

function printRefusals(...refusals: [name: string, code: ErrorCode, what: string][]): string[] {
  const results = refusals.map(([name, code, what]) => ({
    kind: 'Service',
    name,
    effect: 'refused' as const,
    ...errorBody(new CodedError(code, what)),
  }));
  try {
    refuse(results, []);
  } catch (error) {
    return formatError(error).split('\n').slice(0, -2);
  }
  return [];
}

test('the reason for a refusal repeats neither the title nor the name', () => {
  expect(
    printRefusals(
      ['api', 'priority_not_allowed', 'service api has priority 9'],
      ['web', 'priority_not_allowed', ''],
      ['db', 'quota_exceeded', 'namespace default, cpu'],
    ),
  ).toEqual([
    'error: Priority not allowed: service/api, service/web, service/db',
    '  service api has priority 9',
    '  web: Priority not allowed',
    '  db: Quota exceeded: namespace default, cpu',
  ]);
});
