import { expect, test } from 'vitest';
import { must } from '../../core/base/assert.ts';
import type { DesiredMessage } from '../../core/model/messages/messages.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { specForChild } from '../../services/values/core/child-specs.ts';
import { createTable } from '../../services/values/core/site-table.ts';
import { hasSecrets, resealMessage } from './sealed-texts.ts';

test('a region gets the secret of each site sealed separately to its own key', () => {
  const secretOf = (key: string) => ({
    digest: key,
    keys: ['K'],
    texts: [`root:[{"K":"${key}"}]`],
  });
  const uses = [{ name: 'payment', onChange: 'restart' as const, isImageLogin: false }];
  const siteTable = createTable(
    { inputs: ['secrets.payment'], uses, configVariables: [] },
    new Map(Object.entries({ '': [null], bern: [secretOf('b')], chur: [secretOf('c')] })),
  );
  const spec = { ...serviceSpecSchema.parse({ runtime: 'process', command: ['pos'] }), siteTable };
  const message: DesiredMessage = {
    type: 'desired',
    session: 's',
    epoch: 'e',
    heartbeatMs: 1_000,
    from: 0,
    to: 1,
    more: false,
    set: [{ id: 'pos-1', service: 'pos', spec }],
    unset: [],
  };
  expect(hasSecrets(message)).toBe(true);
  const { set } = resealMessage(
    message,
    (text) => text.replace('root:', ''),
    (text) => `region:${text}`,
    (error) => expect.fail(String(error)),
  );
  const received = must(set[0], 'an assignment').spec;
  expect(specForChild(received, 'chur').sealed?.texts).toEqual(['region:[{"K":"c"}]']);
});
