import { expect, test } from 'vitest';
import { parseImageFacts } from './run-build.ts';

function digestOf({ Cmd = ['serve'], id = 'a', layer = 'sha256:1' }): string {
  const Config = { Cmd, Image: `sha256:parent-of-${id}` };
  const image = { Id: id, Architecture: 'amd64', Config, RootFS: { Layers: [layer] } };
  return parseImageFacts(JSON.stringify([image])).digest;
}

test('the digest of a build follows its layers and settings, not its id or its parent', () => {
  expect(digestOf({ id: 'b' })).toBe(digestOf({}));
  expect(digestOf({ layer: 'sha256:2' })).not.toBe(digestOf({}));
  expect(digestOf({ Cmd: ['migrate'] })).not.toBe(digestOf({}));
});
