/** The replicated state of rotations. It is empty until the first one. */
import type { CaHistory, SealedSecrets } from '../../../core/model/messages/join.ts';
import type { MemberKey, PresentedKey } from '../../../core/model/messages/membership.ts';
import type { OrchestratorState, StatePart } from '../../../core/orchestrator/state/state.ts';

interface StoredAuthority {
  history?: CaHistory;
  rotatedAtMs?: number;
  /** The CA keys, by the id of each voter that has yet to store them. */
  sealedKeys?: Record<string, SealedSecrets>;
  /** The generations up to this one are considered compromised. */
  distrusted?: number;
  /** Counts the entries after which replicas close the connections of replaced keys. */
  cutOffs?: number;
  /** This cluster's latest identity at its parent, sealed for the voters. */
  parentIdentity?: { readonly formerKey: string; readonly sealed: string };
  /** Counts the changes of `history` and `parentIdentity`, each of which may need a backup. */
  revision?: number;
}

export class AuthorityState implements StatePart {
  current: StoredAuthority = {};

  toJSON(): StoredAuthority {
    return this.current;
  }

  restore(stored: unknown): void {
    this.current = (stored as StoredAuthority | undefined) ?? {};
  }
}

export function authorityOf(state: OrchestratorState): StoredAuthority {
  return state.part(AuthorityState).current;
}

/** The first CA has generation 1. */
export function generationOf(history: CaHistory | undefined): number {
  return (history?.formerCas?.length ?? 0) + 1;
}

export function isPending(state: OrchestratorState, { rotation }: MemberKey): boolean {
  return !!rotation && rotation.generation < generationOf(authorityOf(state).history);
}

/**
 * Whether confirming `key`, with a certificate of this generation, changes the member's record.
 * A pending member needs a new key unless it is a free node. Otherwise a thief with a copy could
 * keep the old key valid unnoticed.
 */
export function advancesKey(
  member: MemberKey & { readonly isFree?: true | undefined },
  key: PresentedKey,
  generation: number,
): boolean {
  const isNew = member.isFree || key.publicKeyFingerprint !== member.publicKeyFingerprint;
  return !member.rotation || (isNew && generation > member.rotation.generation);
}
