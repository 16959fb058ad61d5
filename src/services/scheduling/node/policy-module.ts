/**
 * Test-loads a new `--policy-module` before the node stores the setting, so that mistakes are
 * reported immediately.
 */

import { CodedError } from '../../../core/model/errors.ts';
import type { Clock } from '../../../ports/clock.ts';
import { silentLogger } from '../../../ports/logger.ts';
import { PolicyFile } from './policy-file.ts';

/** Throws `invalid_request` if the module cannot be loaded. */
export async function checkPolicyModule(
  { clock }: { readonly clock: Clock },
  path: string,
): Promise<void> {
  const module = new PolicyFile({ clock, logger: silentLogger }, path);
  const problem = await module.load();
  module.stop();
  if (problem !== null)
    throw new CodedError('invalid_request', `--policy-module ${path}: the module ${problem}`);
}
