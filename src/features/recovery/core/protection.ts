/**
 * Where the backups of an orchestrator go, and whether it can be restored after the loss of its
 * machine.
 *
 *  - restore/only-usable-copies-count: A backup protects the orchestrator only while it is on
 *    another machine, opens with the current recovery key, and has the keys that members accept.
 */
import { replicaNamed } from '../../../core/orchestrator/state/apply-replicas.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { authorityOf } from '../../../services/authority/core/state.ts';
import { declaredStoreOf } from '../../backups/core/copies/schema.ts';
import type { BackupProtection } from './schema.ts';
import { recoveryOf } from './state.ts';

const SET_UP = 'tendril backup setup --key recovery.key --to SITE';

export interface BackupPlace {
  /** Changes when another disk or bucket takes the name. */
  readonly id: string;
  readonly name: string;
  readonly kind: 'own disk' | 'bucket' | 'store above' | 'member';
}

/** The orchestrator's own disk is a place only if there is no other. */
export function placesOf(state: OrchestratorState): BackupPlace[] {
  const members = (recoveryOf(state).settings?.schedule?.to ?? []).flatMap((name): BackupPlace[] =>
    whyNotKeeper(state, name) === null
      ? [{ id: `${name} ${state.children.get(name)?.record.joinedAtMs}`, name, kind: 'member' }]
      : [],
  );
  const store = storeOf(state);
  return store.kind === 'own disk' && members.length > 0 ? members : [store, ...members];
}

function storeOf(state: OrchestratorState): BackupPlace {
  if (state.upstream !== null)
    return { id: 'above', name: 'the backup store above', kind: 'store above' };
  const s3 = declaredStoreOf(state)?.s3;
  if (!s3) return { id: 'folder', name: 'its own disk', kind: 'own disk' };
  const path = `${s3.bucket}/${s3.prefix}`;
  return { id: `${s3.endpoint}/${path}`, name: `s3://${path}`, kind: 'bucket' };
}

/** Returns null if this member may keep the orchestrator's backups. */
export function whyNotKeeper(state: OrchestratorState, name: string): string | null {
  const record = state.children.get(name)?.record;
  if (replicaNamed(state, name)) return `${name} is a machine of the orchestrator itself`;
  if (!record) return `${name} is not a site or node directly below ${state.name}`;
  if (record.isFree) return `${name} is a free node, which may leave at any time`;
  return record.isRevoked ? `${name} is revoked` : null;
}

/** Identifies the keys without which a backup is of no use. */
export function keyStampOf(state: OrchestratorState): string {
  const { history, parentIdentity } = authorityOf(state);
  const keys = [recoveryOf(state).settings?.recipient, history?.caPem, parentIdentity?.formerKey];
  return state.hash(keys.join()).slice(0, 16);
}

/** Changes whenever a backup is needed before its scheduled time. */
export function planStampOf(state: OrchestratorState): string {
  return [keyStampOf(state), ...placesOf(state).map(({ id }) => id)].join();
}

export function protectionOf(state: OrchestratorState): BackupProtection {
  const places = placesOf(state);
  const copies = places.flatMap(({ id, kind, name }) => {
    const copy = recoveryOf(state).copies?.find(({ place }) => place === id);
    if (!copy?.keyStamps.includes(keyStampOf(state))) return [];
    const { atMs, missingImages } = copy;
    return { place: name, atMs, isOffMachine: kind !== 'own disk', missingImages };
  });
  const isProtected = copies.some(({ isOffMachine }) => isOffMachine);
  return {
    isRequired: isRootWithSites(state),
    problem: isProtected ? null : explainUnprotected(state),
    copies,
    isStoreOnOwnDisk: storeOf(state).kind === 'own disk',
  };
}

function isRootWithSites({ children, upstream }: OrchestratorState): boolean {
  if (upstream !== null) return false;
  for (const { record } of children.values()) if (record.kind === 'cluster') return true;
  return false;
}

function explainUnprotected(state: OrchestratorState): string {
  const { lastRun, settings } = recoveryOf(state);
  const obstacle = findObstacle(state);
  if (obstacle !== null) return obstacle;
  if (!settings?.schedule) return 'it has no schedule; run tendril backup setup --key recovery.key';
  const why = lastRun?.problem ? `: ${lastRun.problem}` : '';
  return `no backup with its current keys has left its machine${why}`;
}

/** Why no backup can leave the machine, whatever the network does. Null if one can. */
export function findObstacle(state: OrchestratorState): string | null {
  const hasPlace = placesOf(state).some(({ kind }) => kind !== 'own disk');
  if (!recoveryOf(state).settings)
    return `it has no recovery key; run ${hasPlace ? 'tendril backup setup --key recovery.key' : SET_UP}`;
  return hasPlace ? null : `its backups have no place off its machine; run ${SET_UP}, or use S3`;
}

/**
 * Whether an ordinary rotation needs its backup first. Without a recovery key there is no backup
 * to lose, and only members refuse an earlier one.
 */
export function doesRotationNeedBackup(state: OrchestratorState): boolean {
  const hasMembers = [...state.children.keys()].some((name) => !replicaNamed(state, name));
  return isRootWithSites(state) || (hasMembers && recoveryOf(state).settings !== undefined);
}
