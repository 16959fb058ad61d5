/** What a change has left each of its services with, which is what `--wait` then waits for. */
import { ok } from '../../core/base/result.ts';
import type { RequestResult } from '../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { releaseOf } from '../../releases/core/numbers.ts';
import { currentVersion } from '../../services/rollouts/core/versions.ts';

/** Adds the services with these keys to the result. `sinceMs` is the time of the change. */
export function withAffected(
  result: RequestResult,
  state: OrchestratorState,
  keys: readonly ReadonlySet<string>[],
  sinceMs: number,
): RequestResult {
  const services = [...new Set(keys.flatMap((some) => [...some]))].sort().flatMap((name) => {
    const service = state.services.get(name);
    if (service?.owner !== 'user' || service.deleting) return [];
    const revisedAtMs = currentVersion(service)?.createdAtMs ?? 0;
    const version = releaseOf(state, service);
    return { name, version, revisedAtMs, isRevised: revisedAtMs >= sinceMs };
  });
  return result.ok && services.length > 0 ? ok({ ...result.value, services }) : result;
}
