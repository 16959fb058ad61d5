/** Decides the order in which a node tries the instances of a used service (ADR 0040). */
import type { ServiceTarget, TargetChoice } from '../../../core/model/messages/connections.ts';

/** A node's connection history with one instance. */
export interface TargetRecord {
  /** How long the last connection took to open. */
  readonly delayMs: number;
  /** An instance that did not respond is tried last until this time. */
  readonly avoidedUntilMs: number;
}

export const NEW_TARGET: TargetRecord = { delayMs: 0, avoidedUntilMs: 0 };

/**
 * Sorts the targets into the order in which they should be tried. `turn` is a connection counter
 * that rotates between equally good instances.
 */
export function orderTargets(
  targets: readonly ServiceTarget[],
  choose: TargetChoice,
  recordOf: (id: string) => TargetRecord,
  { nowMs, turn }: { readonly nowMs: number; readonly turn: number },
): readonly ServiceTarget[] {
  const first = targets.length === 0 ? 0 : turn % targets.length;
  const rank = ({ id, isHere, isSilent }: ServiceTarget): number => {
    const { avoidedUntilMs, delayMs } = recordOf(id);
    if (isSilent || avoidedUntilMs > nowMs) return Number.MAX_VALUE;
    if (choose === 'round-robin') return 0;
    if (isHere) return -1;
    return choose === 'nearest' ? delayMs : 0;
  };
  return [...targets.slice(first), ...targets.slice(0, first)].toSorted(
    (a, b) => rank(a) - rank(b),
  );
}
