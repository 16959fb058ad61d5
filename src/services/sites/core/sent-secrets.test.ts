/** sites/bounded-sent-secrets */
import { expect, test } from 'vitest';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { ChildState } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { isWildcard, noteSentSecrets } from './sent-secrets.ts';

function createSite(children: number) {
  const state = { children: { size: children } } as unknown as OrchestratorState;
  const member = { record: { kind: 'cluster', name: 'graz' } } as unknown as ChildState;
  return (...names: string[]) => {
    const spec = { sealed: { used: names.map((name) => ({ name })) } };
    noteSentSecrets(state, member, spec as unknown as ServiceSpec, 0);
    return member.sentSecrets ?? [];
  };
}

test('a namespace that exceeds its share gets a wildcard, and displaces no other name', () => {
  const send = createSite(1_000);
  send('db');
  for (let at = 0; at < 600; at += 1) send(`k${at}.team`);
  const list = send('payment');
  expect(list).toHaveLength(503);
  expect(list.filter(isWildcard)).toEqual([{ name: '*.team', level: 0 }]);
  expect(list.map(({ name }) => name)).toEqual(expect.arrayContaining(['db', 'payment']));
  expect(send('more.team')).toBe(list);
});

test('the list is not rebuilt for names that it has', () => {
  const send = createSite(1);
  const list = send('db', 'payment');
  expect(send('payment')).toBe(list);
});
