/** Simulated states are small. Their work takes several steps only if these are very short. */
import type { OrchestratorInit } from '../core/orchestrator/contract.ts';

/** With two of three seeds, work other than snapshots has the real limit. */
export function shortStepsOf(
  seed: number,
): Pick<OrchestratorInit, 'recordsPerStep' | 'snapshotPartLength'> {
  return { snapshotPartLength: 4_096, recordsPerStep: seed % 3 === 2 ? 2 : undefined };
}
