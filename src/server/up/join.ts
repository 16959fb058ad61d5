/**
 * Joins an orchestrator as a worker, a cluster or a replica. Start scripts repeat their options, so
 * a node that has already joined with the same token does not join again. A different token means
 * that it should rejoin, for example because the node was removed. A different address needs no
 * token, as long as the same authority responds there (ADR 0008).
 */
import { addKey } from '../../adapters/tls/key-ring.ts';
import { serverNames } from '../../adapters/tls/server-names.ts';
import { CodedError } from '../../core/model/errors.ts';
import { canShareLog } from '../../core/model/protocol-version.ts';
import { parseToken } from '../../core/model/token.ts';
import type { ReplicaRole } from '../../core/model/views/replicas.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Store } from '../../ports/store.ts';
import { checkParentAt, join, rejoin } from '../membership.ts';
import { checkShared } from '../replica/log.ts';
import {
  isWithoutCaKey,
  readReplicaKey,
  storeJoined,
  writeReplicaKey,
} from '../replica/replica-identity.ts';
import { parseListen, portUrl } from './listen.ts';
import { optional, type Profile } from './profile.ts';

/** A start must not wait long for a parent that may be offline. */
const NEW_ADDRESS_TIMEOUT_MS = 5_000;

interface JoinComponents {
  readonly store: Store;
  readonly clock: Clock;
}

interface JoinTarget {
  readonly url: string;
  readonly token: string | undefined;
}

/**
 * Joins the parent unless the node has already joined, and returns the `parent` field for the
 * profile.
 */
export async function joinParent(
  { store, clock }: JoinComponents,
  { name, orchestrates, parent, spentToken }: Profile,
  { url, token }: JoinTarget,
): Promise<Profile['parent']> {
  if (parent !== null && (token === undefined || hasJoinedWith(parent, url, token)))
    return url === parent.url ? parent : moveParent(store, parent, url);
  // A demoted voter has deleted its identity at the parent, and gets it back with its promotion.
  // It deletes the CA key last, so it may still have that after a power cut.
  const isSpent = spentToken !== undefined && (token === undefined || idOf(token) === spentToken);
  if (parent === null && (isSpent || (await isWithoutCaKey(store)))) return null;
  if (token === undefined) throw tokenMissing(url, orchestrates ? `site --name ${name}` : 'worker');
  const kind = orchestrates ? 'cluster' : 'node';
  const request = { url, token, name, kind, clock } as const;
  const joined = await (parent === null ? join : rejoin)(store, request);
  return {
    url: joined.url,
    name: joined.name,
    joinedWith: idOf(token),
    ...optional('broker', joined.broker),
    ...optional('isFree', joined.isFree),
  };
}

/** An address that cannot be verified now is not stored, but the uplink tries it later. */
async function moveParent(
  store: Store,
  parent: NonNullable<Profile['parent']>,
  url: string,
): Promise<Profile['parent']> {
  try {
    await checkParentAt(store, url, NEW_ADDRESS_TIMEOUT_MS);
    return { ...parent, url };
  } catch (error) {
    if (!(error instanceof CodedError) || error.code === 'invalid_request') throw error;
    if (error.code !== 'wrong_ca') return parent;
    throw new CodedError(
      'conflict',
      `this node has already joined ${parent.url}, and ${url} is another orchestrator`,
    );
  }
}

interface ReplicaJoinTarget extends JoinTarget {
  readonly role: ReplicaRole;
  /** See `JoinInput`. */
  readonly caFingerprint?: string | undefined;
}

export async function joinAsReplica(
  { store, clock }: JoinComponents,
  profile: Profile,
  { caFingerprint, role, token, url: at }: ReplicaJoinTarget,
): Promise<Profile> {
  const { uid: id, name, works, group } = profile;
  if (group && (token === undefined || group.joinedWith === idOf(token))) return profile;
  if (token === undefined) throw tokenMissing(at, role);
  const { joinGroup } = await import('../../adapters/tls/join-client.ts');
  const request = {
    at,
    broker: profile.broker,
    caFingerprint,
    token,
    id,
    name,
    role,
    works,
    url: portUrl(profile, parseListen(profile.listen).port),
    serverNames: [...serverNames(profile.advertise)],
    clock,
  };
  const keyPem = await readReplicaKey(store);
  const answer = await joinGroup({ ...request, keyPem }).catch(async (error: unknown) => {
    if (!(error instanceof CodedError && error.code === 'key_revoked')) throw error;
    const nextKeyPem = await addKey(keyPem);
    await writeReplicaKey(store, nextKeyPem);
    return joinGroup({ ...request, keyPem: nextKeyPem });
  });
  if (!canShareLog(answer.protocol))
    throw new CodedError(
      'upgrade_needed',
      `${answer.orchestratorName} has data format 4; remove ${name} there, upgrade it, and join again`,
    );
  checkShared(answer.log, profile.log);
  await storeJoined(store, answer);
  return {
    ...profile,
    ...optional('broker', answer.broker ?? profile.broker),
    leadership: answer.leadership,
    group: { name: answer.orchestratorName, joinedWith: idOf(token), replicas: answer.group },
  };
}

function hasJoinedWith(
  parent: NonNullable<Profile['parent']>,
  url: string,
  token: string,
): boolean {
  return parent.joinedWith === undefined ? parent.url === url : parent.joinedWith === idOf(token);
}

function idOf(token: string): string {
  const parsed = parseToken(token);
  return parsed.ok ? parsed.value.id : '';
}

function tokenMissing(url: string, role: string): CodedError {
  return new CodedError('invalid_request', `joining ${url} needs a token`, [
    { field: '--token-file', message: `create one there: tendril token create --role ${role}` },
  ]);
}
