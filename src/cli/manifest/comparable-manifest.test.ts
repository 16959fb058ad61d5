import { expect, test } from 'vitest';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { comparableManifest } from './comparable-manifest.ts';

test('a field that has only moved is no difference', () => {
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'web' });
  const imageDigest = `sha256:${'ab'.repeat(32)}`;
  const before = { labels: {}, spec: Object.assign({ imageDigest }, spec) };
  const after = { labels: {}, spec: { ...spec, imageDigest } };
  expect(comparableManifest('Service', 'web', after, before)).toBe(
    comparableManifest('Service', 'web', before),
  );
});
