/** The rules for new manifests. Specs that were stored before a rule existed stay readable. */

import type * as z from 'zod/mini';
import { checkAutoscale } from '../autoscale.ts';
import { explainUnfitForWaves } from '../rollouts/policy.ts';
import { checkMountPoints } from './container.ts';
import { checkContainerNetworks } from './container-networks.ts';
import { hasSiteName, PER_SITE } from './publish.ts';
import { isForEachPlace } from './replica-count.ts';
import { checkAbilities } from './runtime-abilities.ts';
import { findSharedFolder, HIDDEN_ENV } from './secrets.ts';
import type { PlainSpec } from './service.ts';
import { explainMisspelt } from './templates.ts';
import { checkModule } from './wasm.ts';

/**
 * The path of a string in `value` that contains a NUL character, or null if there is none. The
 * operating system terminates strings at a NUL, so no program can receive one. New manifests with a
 * NUL are refused. Specs that were stored before this check existed stay readable, but their
 * instances fail.
 */
export function pathOfNul(value: unknown): (string | number)[] | null {
  if (typeof value === 'string') return value.includes('\0') ? [] : null;
  if (typeof value !== 'object' || value === null) return null;
  for (const key of Object.keys(value)) {
    const path = pathOfNul(Reflect.get(value, key));
    if (path !== null) return [Array.isArray(value) ? Number(key) : key, ...path];
  }
  return null;
}

export function checkDeclaredSpec(context: z.core.ParsePayload<PlainSpec>): void {
  const refuse = (path: (string | number)[], message: string) =>
    context.issues.push({ code: 'custom', path, message, input: context.value });
  context.issues.push(...checkAbilities(context.value), ...checkModule(context.value));
  context.issues.push(...checkMountPoints(context.value), ...checkContainerNetworks(context.value));
  context.issues.push(...checkAutoscale(context.value));
  const unfit = context.value.rollout && explainUnfitForWaves(context.value);
  if (unfit) refuse(['rollout'], unfit);
  for (const [index, { at, host }] of context.value.publish.entries())
    if ((at === PER_SITE || hasSiteName(host)) && !isForEachPlace(context.value))
      refuse(
        ['publish', index, at === PER_SITE ? 'at' : 'host'],
        'needs replicas: per-site or per-node',
      );
  const path = pathOfNul(context.value);
  if (path !== null) refuse(path, 'contains a NUL character, which cannot be passed to a program');
  const { env, files } = context.value;
  for (const [place, text] of [
    ...Object.entries(env).map(([name, value]) => [['env', name], value] as const),
    ...files.map((file, at) => [['files', at, 'text'], file.text] as const),
  ]) {
    const problem = explainMisspelt(text);
    if (problem !== null) refuse([...place], problem);
  }
  for (const [name, value] of Object.entries(env))
    if (value === HIDDEN_ENV.same || value === HIDDEN_ENV.changed)
      refuse(['env', name], 'was hidden from you; enter its value, or apply the Compose file');
  const shared = findSharedFolder(context.value);
  if (shared !== null) refuse(['secrets', shared, 'folder'], 'needs a dedicated folder');
}
