import { isEqual } from '../../base/equal.ts';
import { limits } from '../../base/limits/limits.ts';
import { contentsRules } from '../config/rules.ts';
import type { SealedSecretSpec } from './schema.ts';

export const secretRules = contentsRules<SealedSecretSpec>({
  kind: 'Secret',
  singular: 'secret',
  max: limits.secrets,
  // Compare digests, because sealing the same contents yields a different ciphertext each time.
  hasSameContents: (before, after) =>
    before.digest === after.digest && isEqual(before.nodes, after.nodes),
});
