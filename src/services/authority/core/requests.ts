/**
 * The log entries of a rotation (ADR 0014).
 *
 *  - rotation/never-locked-out: The key that a member has on disk is accepted after every step.
 *  - rotation/old-keys-open-nothing: A confirmed key invalidates the member's former key, and a
 *    former CA cannot introduce a key.
 *  - rotation/no-restart: No step changes an assignment.
 */
import { PERMISSIONS } from '../../../core/access/permissions.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { ok } from '../../../core/base/result.ts';
import type { CaHistory, SealedSecrets } from '../../../core/model/messages/join.ts';
import {
  firstKeyOf,
  isKeyOf,
  type MemberKey,
  type PresentedKey,
} from '../../../core/model/messages/membership.ts';
import { hasExpired } from '../../../core/model/token.ts';
import { endToken, passChildrenUp } from '../../../core/orchestrator/access/end-tokens.ts';
import { subjectOf } from '../../../core/orchestrator/children/children.ts';
import {
  needsSystemWrite,
  notAudited,
  type RequestDefinitions,
  type RequiredPermission,
} from '../../../core/orchestrator/requests/definition.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../../core/orchestrator/requests/request-handler.ts';
import { replicaNamed } from '../../../core/orchestrator/state/apply-replicas.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { RotationOrder } from './schema.ts';
import { advancesKey, authorityOf, generationOf } from './state.ts';

/** What the leader adds to an order before proposing it. */
export interface PreparedRotation {
  readonly history: CaHistory;
  readonly sealedKeys: Readonly<Record<string, SealedSecrets>>;
  /** The children that are not connected. */
  readonly offline: readonly string[];
}

export type AuthorityRequest =
  | ({ readonly type: 'rotateAuthority'; readonly next?: PreparedRotation } & RotationOrder)
  | { readonly type: 'approveMembers'; readonly names: readonly string[] }
  /** `generation` is that of the CA that has signed the member's certificate. */
  | {
      readonly type: 'confirmKey';
      readonly name: string;
      readonly key: PresentedKey;
      readonly generation: number;
    }
  | {
      readonly type: 'shareParentIdentity';
      readonly formerKey: string;
      readonly sealed: string;
      /** Set after a new join: the entry has no effect unless the state still has this revision. */
      readonly revision?: number | undefined;
    };

const rotateAuthority: RequestHandler<'rotateAuthority'> = (state, request, changes, atMs) => {
  const { generation, keptToken, next, now } = request;
  const authority = authorityOf(state);
  const current = generationOf(authority.history);
  if (generation < current && (!now || generation <= (authority.distrusted ?? 0)))
    return ok({ effect: 'unchanged', name: state.name });
  if (!next || generation !== current)
    return refuseRequest('conflict', `the CA has generation ${current}; run the command again`);
  if (current > limits.rotations)
    return refuseRequest('limit_reached', `a CA can be rotated at most ${limits.rotations} times`);
  const kept = state.tokens.get(keptToken ?? '');
  if (now && state.upstream === null && (kept?.role !== 'admin' || hasExpired(kept, atMs)))
    return refuseRequest('invalid_request', 'keptToken must be the id of a valid admin token');
  for (const member of state.children.values()) member.record = markPending(member.record, current);
  for (const [id, replica] of state.replicas) state.replicas.set(id, markPending(replica, current));
  authority.history = next.history;
  authority.sealedKeys = { ...next.sealedKeys };
  authority.rotatedAtMs = atMs;
  authority.revision = (authority.revision ?? 0) + 1;
  changes.event('orchestrator', `CA rotated to generation ${generationOf(next.history)}`);
  if (now) {
    authority.distrusted = generationOf(next.history) - 1;
    authority.cutOffs = (authority.cutOffs ?? 0) + 1;
    // An enrolment token is on cards at the sites, and is their only way back after a removal.
    for (const [id, token] of state.tokens)
      if (token.role === 'enrol') state.tokens.set(id, { ...token, claimsNoSerial: true });
      else if (id !== keptToken) {
        passChildrenUp(state, token);
        endToken(state, token, changes);
      }
    if (kept) adoptTokens(state, kept.id);
    const offline = new Set(next.offline);
    for (const [name, { machines }] of state.children)
      if (offline.has(name) || machines?.unapproved.length) requireApproval(state, name, changes);
  }
  return ok({ effect: 'changed', name: state.name });
};

/** Makes the one login token that is left the issuer of the enrolment tokens. */
function adoptTokens({ tokens }: OrchestratorState, heir: string): void {
  for (const [id, token] of tokens)
    if (token.issuer && id !== heir)
      tokens.set(id, { ...token, issuer: { token: heir, users: token.issuer.users } });
}

function markPending<Member extends MemberKey>(member: Member, generation: number): Member {
  const key = member.publicKeyFingerprint;
  return { ...member, rotation: member.rotation ?? { generation, firstKey: key, formerKey: key } };
}

function requireApproval(state: OrchestratorState, name: string, changes: Changes): void {
  const member = state.children.get(name);
  if (!member || member.record.isRevoked || replicaNamed(state, name)) return;
  member.record = { ...member.record, needsApproval: true };
  changes.event(subjectOf(member), 'needs approval: it still trusts the old CA', 'warning');
}

const approveMembers: RequestHandler<'approveMembers'> = (state, { names }, changes) => {
  const unknown = names.find((name) => !state.children.has(name));
  if (unknown !== undefined) return refuseRequest('not_found', `node or site ${unknown}`);
  const waiting = names
    .flatMap((name) => state.children.get(name) ?? [])
    .filter(({ record }) => record.needsApproval);
  for (const member of waiting) {
    member.record = { ...member.record, needsApproval: undefined };
    changes.event(subjectOf(member), 'approved');
  }
  return ok({ effect: waiting.length > 0 ? 'changed' : 'unchanged', name: state.name });
};

/** A replica and its node share one name and one key. */
const confirmKey: RequestHandler<'confirmKey'> = (state, { generation, key, name }, changes) => {
  const [member, replica] = [state.children.get(name), replicaNamed(state, name)];
  const known = replica ?? member?.record;
  if (!known || !isKeyOf(known, key)) return refuseRequest('not_a_member', name);
  if (!advancesKey(known, key, generation)) return ok({ effect: 'unchanged', name });
  const authority = authorityOf(state);
  const isCutOff = (known.rotation?.generation ?? generation) <= (authority.distrusted ?? 0);
  // Sessions between nodes last as long as the first key (connections/revoke-on-removal).
  const firstKey = isCutOff ? key.publicKeyFingerprint : firstKeyOf(known);
  const confirmed: MemberKey = {
    publicKeyFingerprint: key.publicKeyFingerprint,
    rotation: { generation, firstKey, formerKey: known.publicKeyFingerprint },
  };
  if (member) member.record = { ...member.record, ...confirmed };
  if (replica) state.replicas.set(replica.id, { ...replica, ...confirmed });
  if (replica && generation === generationOf(authority.history))
    delete authority.sealedKeys?.[replica.id];
  if (isCutOff) authority.cutOffs = (authority.cutOffs ?? 0) + 1;
  if (key.publicKeyFingerprint !== known.publicKeyFingerprint)
    changes.event(member ? subjectOf(member) : `replica/${name}`, 'has a new key');
  return ok({ effect: 'changed', name });
};

const ofMachines = {
  since: 1,
  needs: needsSystemWrite,
  audit: notAudited,
  quota: null,
  createsIn: null,
};

export const AUTHORITY_REQUESTS: RequestDefinitions<AuthorityRequest> = {
  rotateAuthority: {
    ...ofMachines,
    // A rotation can revoke the tokens of every other administrator.
    needs: () => PERMISSIONS.map((permission): RequiredPermission => [permission]),
    audit: ({ generation, now = false }) => ({
      action: 'rotate',
      subject: 'orchestrator/authority',
      details: { generation: generation + 1, now },
    }),
    apply: rotateAuthority,
  },
  approveMembers: {
    ...ofMachines,
    audit: ({ names }) => names.map((name) => ({ action: 'approve', subject: `node/${name}` })),
    apply: approveMembers,
  },
  confirmKey: { ...ofMachines, apply: confirmKey },
  shareParentIdentity: {
    ...ofMachines,
    apply(state, { formerKey, revision, sealed }) {
      const authority = authorityOf(state);
      // In a rotation, the parent may already know the first successor of this key.
      const isLate =
        revision === undefined
          ? authority.parentIdentity?.formerKey === formerKey
          : revision !== (authority.revision ?? 0);
      if (isLate) return ok({ effect: 'unchanged', name: state.name });
      authority.parentIdentity = { formerKey, sealed };
      authority.revision = (authority.revision ?? 0) + 1;
      return ok({ effect: 'changed', name: state.name });
    },
  },
};
