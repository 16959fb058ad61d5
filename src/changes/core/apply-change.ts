/**
 * Applies a change in the state machine. The leader has checked it, but other entries may have been
 * committed since.
 *
 * Invariants:
 *  - changes/all-or-nothing: If one part of a change is refused, no part is applied.
 *  - changes/checked-at-commit: A change does no harm that its sender has not accepted, and
 *    replaces no resource that has changed since its preview.
 */

import { must } from '../../core/base/assert.ts';
import { ok, refused } from '../../core/base/result.ts';
import { textHash } from '../../core/base/text-hash.ts';
import type { ApplyChange, ClientRequest } from '../../core/model/requests.ts';
import { refuseRequest } from '../../core/orchestrator/requests/request-handler.ts';
import type { RequestResult } from '../../core/orchestrator/state/changes.ts';
import { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { historyOf } from '../../services/applications/core/records.ts';
import { refuseHarms } from './consent.ts';
import { findHarms } from './harms.ts';

/** Changes whenever one of the resources that the parts declare does. */
export function basisOf(state: OrchestratorState, parts: readonly ClientRequest[]): string {
  const revisions = parts.map((part) => {
    if (part.type === 'applyResource') return state.resource(part.kind, part.name)?.updatedAtMs;
    if (part.type === 'applyService') return state.services.get(part.name)?.updatedAtMs;
    return part.type === 'applyApplication' && historyOf(state, part.name).at(-1)?.createdAtMs;
  });
  return textHash([revisions.filter(Boolean).join()]).toString(36);
}

/** The result of a part against which nothing is known. */
export const NOT_TRIED: RequestResult = ok({ effect: 'unchanged', name: '' });

/** The answer to a change whose parts have these results. A single part answers for itself. */
export function answerOf(results: readonly RequestResult[]): RequestResult {
  if (results.length === 1) return must(results[0], 'a result');
  const isChanged = results.every(({ ok }) => ok) && results.some(hasChanged);
  return ok({ effect: isChanged ? 'changed' : 'unchanged', name: '', results });
}

export function hasChanged(result: RequestResult): boolean {
  return result.ok && result.value.effect !== 'unchanged';
}

/** A conflict may end with a later part, as for a config that fits only its changed service. */
export function deservesRetry(result: RequestResult, at: number, all: readonly unknown[]): boolean {
  return !result.ok && result.error.code === 'conflict' && at < all.length - 1;
}

function applyParts(
  parts: readonly ClientRequest[],
  applyPart: (part: ClientRequest) => RequestResult,
): RequestResult[] {
  return parts
    .map((part) => applyPart(part))
    .map((result, at) =>
      deservesRetry(result, at, parts) ? applyPart(must(parts[at], 'a part')) : result,
    );
}

/** `applyPart` applies one request like a log entry of its own. */
export function applyChange(
  state: OrchestratorState,
  change: ApplyChange,
  applyPart: (to: OrchestratorState, part: ClientRequest) => RequestResult,
): RequestResult {
  const { accepted = [], basis, followUps = [], parts, triedAt } = change;
  if (basis !== undefined && basis !== basisOf(state, parts))
    return refuseRequest('changed_since_preview', '');
  const harms = findHarms(state, change, null).filter(({ name, sites }) => {
    const known = new Set(accepted.find((one) => one.name === name)?.sites);
    return !sites.every((site) => known.has(site));
  });
  if (harms.length > 0) return refused(refuseHarms(harms));
  if (parts.length > 1 && triedAt !== state.changeCount) {
    const copy = OrchestratorState.fromJSON(JSON.parse(JSON.stringify(state)), state.hash);
    const tried = applyParts(parts, (part) => applyPart(copy, part));
    if (!tried.every(({ ok }) => ok)) return answerOf(tried);
  }
  const results = applyParts(parts, (part) => applyPart(state, part));
  if (results.some(hasChanged)) for (const one of followUps) applyPart(state, one);
  return answerOf(results);
}
