/**
 * Plans and applies the revocation of a token or a user. A dry run shows the same plan.
 *
 *  - access/sender-keeps-token: The sender's token ends only if the request names it or its user.
 *    Otherwise it takes the place of its revoked ancestors.
 *  - access/members-outlive-tokens: No revocation of a token or a user changes a member.
 */
import { nameOfUser } from '../../access/access-index.ts';
import { ok, type Result, refused } from '../../base/result.ts';
import type { Issuer, TokenRecord } from '../../model/messages/membership.ts';
import type { RequestRefusal, RevocationRequest } from '../../model/requests.ts';
import { hasExpired } from '../../model/token.ts';
import type { RevocationFacts } from '../../model/views/revocation.ts';
import { refuseRequest } from '../requests/request-handler.ts';
import type { Changes, RequestResult } from '../state/changes.ts';
import type { OrchestratorState } from '../state/state.ts';
import { accessIndexOf } from './access-state.ts';
import { refuseLastAdministrator } from './administrators.ts';
import { addFormerIssuer, endToken, findTokenOrSuccessor } from './end-tokens.ts';
import { type Ancestor, descendantsOf, isChildOf, skipParent, withIssuer } from './lineage.ts';
import { refuseLacking, rightsForToken } from './token-rights.ts';
import { tokenView } from './token-views.ts';

interface RevocationPlan {
  /** The named token comes last, so that the lists of revocations keep it longest. */
  readonly ended: readonly TokenRecord[];
  /** The tokens that stay, with their new issuers. */
  readonly kept: readonly TokenRecord[];
  /** The ids of the ancestors whose place the sender's token takes. */
  readonly replaced: ReadonlySet<string>;
  readonly facts: RevocationFacts;
}

function planRevocation(
  state: OrchestratorState,
  request: RevocationRequest,
  nowMs: number,
): Result<RevocationPlan, RequestRefusal> {
  const found = findSubject(state, request);
  if (!found.ok) return found;
  const subject = found.value;
  const named = 'token' in subject ? state.tokens.get(subject.token) : undefined;
  const listEnded = (tokens: Iterable<TokenRecord>) => [
    ...descendantsOf(tokens, subject),
    ...(named ? [named] : []),
  ];
  const atRisk = new Map(listEnded(state.tokens.values()).map((token) => [token.id, token]));
  const { replaced, spared } = spareSender(atRisk, subject, request.by);
  const handed = request.isRotation
    ? handToSuccessor(atRisk, named, request.by)
    : handOver(state, atRisk, request);
  if (!handed.ok) return handed;
  const kept = new Map([...handed.value, ...spared].map((token) => [token.id, token]));
  const ended = listEnded([...state.tokens.values()].map((token) => kept.get(token.id) ?? token));
  const ids = new Set(ended.map(({ id }) => id));
  const lost = [...kept.keys()].find((id) => ids.has(id));
  if (lost !== undefined)
    return refuseRequest(
      'conflict',
      `token ${lost} cannot be kept, because its holder or its new issuer ends`,
    );
  const removal = { tokens: ids, ...('user' in subject && subject) };
  const refusal = refuseLastAdministrator(state, removal, nowMs);
  if (refusal) return refusal;
  const isNews = (token: TokenRecord) =>
    token.id !== nameOf(request) && token.usesLeft !== 0 && !hasExpired(token, nowMs);
  const facts = {
    ended: ended.filter(isNews).map(tokenView),
    kept: [...kept.values()].filter(isNews).map(tokenView),
    members: listJoined(state, ids),
  };
  return ok({ ended, kept: [...kept.values()], replaced, facts });
}

export function applyRevocation(
  state: OrchestratorState,
  request: RevocationRequest,
  changes: Changes,
  atMs: number,
): RequestResult {
  const plan = planRevocation(state, request, atMs);
  if (!plan.ok) return plan;
  const { ended, facts, kept, replaced } = plan.value;
  const successor = request.by?.token;
  const fate = request.isRotation ? { successor, heir: successor } : { successor };
  for (const token of kept) state.tokens.set(token.id, token);
  for (const token of ended) endToken(state, token, changes, replaced.has(token.id) ? fate : {});
  // A user of OpenID Connect may log in again, so the sites must not refuse that name for good.
  if (request.type === 'revokeUser' && state.resource('User', request.name))
    addFormerIssuer(state, { kind: 'user', name: request.name });
  return ok({ effect: 'deleted', name: nameOf(request), revocation: facts });
}

export function previewRevocation(
  state: OrchestratorState,
  request: RevocationRequest,
  nowMs: number,
): RequestResult {
  const plan = planRevocation(state, request, nowMs);
  if (!plan.ok) return plan;
  return ok({ effect: 'deleted', name: nameOf(request), revocation: plan.value.facts });
}

function nameOf(request: RevocationRequest): string {
  return request.type === 'revokeToken' ? request.id : request.name;
}

function findSubject(
  state: OrchestratorState,
  request: RevocationRequest,
): Result<Ancestor, RequestRefusal> {
  if (request.type === 'revokeUser') {
    const user = { user: request.name };
    // A user of OpenID Connect is known here only as an issuer.
    const isKnown =
      state.resource('User', request.name) || descendantsOf(state.tokens.values(), user).length > 0;
    return isKnown ? ok(user) : refuseRequest('not_found', `user ${request.name}`);
  }
  const id = findTokenOrSuccessor(state, request.id)?.id;
  return id === undefined || (id !== request.id && id === request.by?.token)
    ? refuseRequest('not_found', `token ${request.id}`)
    : ok({ token: id });
}

/** Links the sender's token to its nearest ancestor that stays (access/sender-keeps-token). */
function spareSender(atRisk: ReadonlyMap<string, TokenRecord>, subject: Ancestor, by?: Issuer) {
  const replaced = new Set<string>();
  const user = 'user' in subject ? subject.user : null;
  let own = atRisk.get(by?.token ?? '');
  if (!own || own.user === user || ('token' in subject && own.id === subject.token))
    return { replaced, spared: [] };
  for (let parent = atRisk.get(own.issuer?.token ?? ''); parent;) {
    replaced.add(parent.id);
    own = skipParent(own, parent);
    parent = atRisk.get(parent.issuer?.token ?? '');
  }
  const users = own.issuer?.users.filter((one) => nameOfUser(one) !== user) ?? [];
  return { replaced, spared: [withIssuer(own, { ...own.issuer, users })] };
}

/** Needs no rights, because the successor has the same ones as the token that it replaces. */
function handToSuccessor(
  atRisk: ReadonlyMap<string, TokenRecord>,
  old: TokenRecord | undefined,
  by: Issuer | undefined,
): Result<TokenRecord[], RequestRefusal> {
  const own = atRisk.get(by?.token ?? '');
  if (!old || own?.issuer?.token !== old.id || own.role !== old.role || own.user !== old.user)
    return refuseRequest(
      'invalid_request',
      'a rotation needs a token that the old one has issued, with the same role and user',
    );
  const children = [...atRisk.values()].filter((token) => isChildOf(token, { token: old.id }));
  return ok(
    children.map((token) => withIssuer(token, { token: own.id, users: token.issuer?.users ?? [] })),
  );
}

/**
 * The sender's token becomes an issuer even if the tokens go to another user. Otherwise a thief
 * could hand tokens out of the reach of the stolen one.
 */
function handOver(
  state: OrchestratorState,
  atRisk: ReadonlyMap<string, TokenRecord>,
  { by = { users: [] }, keep = [], to }: RevocationRequest,
): Result<TokenRecord[], RequestRefusal> {
  const heir = to === undefined ? undefined : { name: to, level: 0 };
  if (heir && !state.resource('User', heir.name)) return refuseRequest('not_found', `user ${to}`);
  const users = heir ? [heir, ...by.users] : by.users;
  const handed: TokenRecord[] = [];
  for (const id of keep) {
    const token = atRisk.get(id);
    if (!token) return refuseRequest('not_found', `token ${id} among those that would end`);
    const principal = heir && accessIndexOf(state).principalOf(heir);
    const refusal = principal && refuseLacking(principal, rightsForToken(state, principal, token));
    if (refusal) return refused(refusal);
    handed.push(id === by.token ? token : withIssuer(token, { ...by, users }));
  }
  return ok(handed);
}

function listJoined(state: OrchestratorState, ids: ReadonlySet<string>) {
  const replicas = [...state.replicas.values()].map(({ joinedWith, name }) => ({
    name,
    kind: 'replica' as const,
    tokens: [joinedWith],
  }));
  const children = [...state.children.values()]
    .filter(({ record }) => !record.isRevoked && !replicas.some((one) => one.name === record.name))
    .map(({ card, record: { joinedWith, kind, name } }) => ({
      name,
      kind,
      tokens: [joinedWith, ...(card?.tokens ?? [])],
    }));
  return [...replicas, ...children].flatMap(({ tokens, ...member }) => {
    const token = tokens.find((one) => ids.has(one));
    return token === undefined ? [] : { ...member, token };
  });
}
