/** The artifacts and the logins of variants. */
import { expect, test } from 'vitest';
import { contentsOf } from '../../../core/model/spec/secrets.ts';
import { readSpec, writeSpec } from '../../../core/model/spec/stored-spec.ts';
import { plainSpecsOf } from '../../../core/model/spec/variants.ts';
import { explainMissing, missingContents, resourcesUsedBy, withContents } from './contents.ts';

const declared = readSpec({
  variants: [
    { runtime: 'container', architecture: 'arm64', image: 'own/web', imageLogin: 'login' },
    { runtime: 'container', image: 'public/web' },
    { runtime: 'process', command: ['./web'], artifacts: [{ name: 'binary', path: 'web' }] },
    { runtime: 'vm', kernel: 'linux' },
  ],
});
const SPECS = {
  Artifact: { sha256: '0'.repeat(64), bytes: 1, folder: false },
  Secret: { digest: 'd', digests: { username: 'u', password: 'p' }, text: 'sealed' },
};
const state = {
  resource: (kind: string) => ({ spec: Reflect.get(SPECS, kind) }),
  resourcesOf: () => [{ name: 'login', labels: {}, spec: SPECS.Secret }],
};
const received = readSpec(writeSpec(withContents(state, declared, 'default')));

test('the refusal of a missing artifact says how to send it', () => {
  expect(explainMissing('service web', ['artifact linux'])).toContain('tendril artifact put');
});

test('apply misses what any variant names', () => {
  const missing = missingContents(
    { resource: () => undefined, resourcesOf: () => [] },
    declared,
    'default',
  );
  expect(missing).toEqual(['secret login', 'artifact binary', 'artifact linux']);
});

test('a cluster gets no names, and each variant has only its own blobs', () => {
  expect(resourcesUsedBy(received)).toEqual([]);
  const names = plainSpecsOf(received).map(({ blobs }) => blobs?.map(({ name }) => name));
  expect(names).toEqual([undefined, undefined, ['binary'], ['linux']]);
});

test('the registry of one variant does not get the login of another', () => {
  const users = plainSpecsOf(received).map(
    ({ sealed, variant }) =>
      contentsOf(sealed?.used ?? [], [{ username: 'me' }], variant).imageLogin?.username,
  );
  expect(users).toEqual(['me', undefined, undefined, undefined]);
});
