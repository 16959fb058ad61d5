/** volumes/hold-keeps-writers-out */
import { expect, test } from 'vitest';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { createReplacementHold, isHeldBy } from './holds.ts';

const hold = {
  application: 'shop',
  volumes: ['shop/data', 'db/image-volumes'],
  hostFolders: ['/srv/db'],
  reason: '',
};
const volume = { name: 'data', owner: 'shop', path: '/data' };
const mount = (source: string) => ({ mounts: [{ source, target: '/host' }] });
const BOTH = ['freeze', 'stop'] as const;

test.each([
  ['a writer of the volume', 'web', { volumes: [volume] }, BOTH],
  ['a reader of the volume', 'web', { volumes: [{ ...volume, readOnly: true }] }, ['stop']],
  ['a writer at another level', 'web.1', { volumes: [volume] }, []],
  ["the owner of an image's VOLUME", 'db', {}, BOTH],
  ['a writer above the host folder', 'web', mount('/srv'), BOTH],
  ['a writer below the host folder', 'web', mount('/srv/db/wal'), BOTH],
  ['a writer beside the host folder', 'web', mount('/srv/db2'), []],
  ['the application itself, without data', 'shop', {}, ['stop']],
])('the holds that apply to %s', (_, owner, fields, expected) => {
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'db', ...fields });
  expect(BOTH.filter((mode) => isHeldBy({ ...hold, mode }, { owner, spec }))).toEqual(expected);
});

test.each([
  ['/srv/db/wal', true],
  ['/srv/db', false],
  ['/srv', false],
])('only a replacement stops a reader of %s: %s', (source, isHeld) => {
  const mounts = [{ source, target: '/host', readOnly: true }];
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'web', mounts });
  expect(isHeldBy(createReplacementHold(hold), { owner: 'web', spec })).toBe(isHeld);
  expect(isHeldBy({ ...hold, mode: 'stop' }, { owner: 'web', spec })).toBe(false);
});
