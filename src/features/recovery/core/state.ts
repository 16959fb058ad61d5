/** The replicated state of backups and restores, and how a backup becomes a restored state. */

import { isLoginToken } from '../../../core/orchestrator/access/end-tokens.ts';
import type { OrchestratorState, StatePart } from '../../../core/orchestrator/state/state.ts';
import type { OrchestratorBackupSettings, OrchestratorBackupStatus } from './schema.ts';

/** The latest backup at one place. */
export interface BackupCopy {
  /** See `BackupPlace.id`. */
  readonly place: string;
  /** Its name in a store, or its hash at a member. */
  readonly file: string;
  /** See `PreparedBackup.digest`. */
  readonly digest: string;
  /** See `keyStampOf`. The backup of a rotation is usable both before and after it. */
  readonly keyStamps: readonly string[];
  readonly atMs: number;
  readonly missingImages: string[];
}

interface StoredRecovery {
  settings?: OrchestratorBackupSettings;
  lastRun?: OrchestratorBackupStatus['lastRun'];
  lastStoredAtMs?: number;
  /** What the last run was for (`planStampOf`). */
  planStamps?: readonly string[] | undefined;
  copies?: readonly BackupCopy[] | undefined;
  /** The parent's `revocations`, kept in case the parent is restored. */
  parentRevocations?: readonly string[];
  restore?: {
    readonly backupAtMs: number;
    /** The revocations since the backup, each with an accepted site that has reported it. */
    removals: readonly (readonly [key: string, site: string])[];
  };
}

export class RecoveryState implements StatePart {
  current: StoredRecovery = {};

  toJSON(): StoredRecovery {
    return this.current;
  }

  restore(stored: unknown): void {
    this.current = (stored as StoredRecovery | undefined) ?? {};
  }
}

export function recoveryOf(state: OrchestratorState): StoredRecovery {
  return state.part(RecoveryState).current;
}

/**
 * Holds all children. Join tokens are dropped, since they may have been used up or revoked.
 * Enrolment tokens stay, because unused cards have no other, but then admit no machine unattended.
 */
export function holdRestoredState(state: OrchestratorState, backupAtMs: number): void {
  const recovery = recoveryOf(state);
  recovery.restore = { backupAtMs, removals: recovery.restore?.removals ?? [] };
  recovery.lastRun = null;
  for (const member of state.children.values()) member.record = { ...member.record, isHeld: true };
  // The deletion may have finished since the backup, and the name may now belong to new data.
  for (const record of state.volumes.all())
    if (record.isDeleting) state.volumes.update(record, { isDeleting: undefined });
  for (const token of state.tokens.values())
    if (token.role === 'enrol') state.tokens.set(token.id, { ...token, claimsNoSerial: true });
    else if (!isLoginToken(token)) state.tokens.delete(token.id);
}
