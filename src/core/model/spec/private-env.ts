/** Which specs have an `env` that not every reader may see (access/private-environment). */
import type { ServiceSpec } from './service.ts';

/** What such a reader gets instead of a value. Only a preview has the second one. */
export const HIDDEN_ENV = { same: '(hidden)', changed: '(hidden, may differ)' } as const;

/**
 * The conversion of a Compose project has always set `plainEnvironment`, so this also recognises
 * stored projects. `x-tendril` may set it to false.
 */
export function hasPrivateEnv(spec: ServiceSpec): boolean {
  return spec.runtime === 'container' && spec.plainEnvironment !== undefined;
}
