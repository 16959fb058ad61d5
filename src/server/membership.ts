/**
 * The membership of a node or a cluster with its parent: joining, the certificate and its renewal,
 * the uplink, and streams.
 */

import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import type { Duplex } from 'node:stream';
import * as z from 'zod/mini';
import { MqttUplink } from '../adapters/mqtt/uplink.ts';
import type { Tunnel } from '../adapters/streams/tunnel.ts';
import type { HttpsCall } from '../adapters/tls/call.ts';
import { makeKey } from '../adapters/tls/certificate-request.ts';
import { type ChildIdentity, dialAnyReplicaOptions, dialOptions } from '../adapters/tls/dial.ts';
import { addKey } from '../adapters/tls/key-ring.ts';
import type { MachineLoop } from '../async/machine-loop.ts';
import { Addresses } from '../core/base/addresses.ts';
import { isServerAddress } from '../core/base/urls.ts';
import { CodedError } from '../core/model/errors.ts';
import type { ChildKind } from '../core/model/messages/membership.ts';
import { PAIR_VARIABLE } from '../core/model/sites/pair-variable.ts';
import { ParentSearch } from '../drivers/address-search.ts';
import type { ParentLinkComponents } from '../drivers/parent-link.ts';
import type { Clock } from '../ports/clock.ts';
import type { Logger } from '../ports/logger.ts';
import type { Store } from '../ports/store.ts';
import {
  CopyGuard,
  type OwnMachine,
  readMachineHeaders,
} from '../services/enrolment/node/own-machine.ts';
import { KeepaliveSearch, PAIRED_KEEPALIVE_MS } from '../services/links/core/keepalive.ts';
import {
  completeWrites,
  readParentUrls,
  readText,
  readTogether,
  writeParentUrls,
  writeText,
} from './documents.ts';
import {
  type AtParent,
  MemberIdentity,
  type ShareIdentity,
  writeIdentity,
} from './member-identity.ts';
import { systemRandom } from './random.ts';
import { isLoopbackUrl } from './up/listen.ts';
import { CERTIFICATE, KEY, PARENT_CA, updateOwnSpares } from './up/own-documents.ts';
import { optional, readProfile, writeProfile } from './up/profile.ts';

const NEXT_KEY = 'next-member-key.pem';
/** The errors of a request to an address at which the parent no longer is. */
const ADDRESS_ERRORS: readonly string[] = ['unreachable', 'wrong_ca'];

export interface ParentInfo {
  readonly url: string;
  readonly name: string;
  readonly broker?: string | undefined;
  /** Whether this node is in the pool of the parent. */
  readonly isFree?: boolean | undefined;
}

/** The identity of a cluster at its parent. All voters of the cluster share it. */
export const parentIdentitySchema = z.object({
  url: z.string(),
  name: z.string(),
  broker: z.optional(z.string()),
  keyPem: z.string(),
  certificatePem: z.string(),
  caPem: z.string(),
});
export type ParentIdentity = z.output<typeof parentIdentitySchema>;

/** Reads this member's private key, generating one if none exists. */
export async function readMemberKey(store: Store): Promise<string> {
  const stored = await readText(store, KEY);
  const keyPem = stored ?? (await makeKey());
  if (stored === null) await writeText(store, KEY, keyPem);
  return keyPem;
}

/** Makes the next `join` use a new key. Until that succeeds, the present identity stays intact. */
async function prepareNextKey(store: Store): Promise<void> {
  await writeText(store, NEXT_KEY, await addKey(await readMemberKey(store)));
}

/**
 * Joins again with a new key, because the former one may have been revoked after someone copied it.
 * A machine that is still a member keeps its key, since only that key may use its name.
 */
export async function rejoin(store: Store, request: JoinParameters): Promise<ParentInfo> {
  if ((await readNextKey(store)) === null) await prepareNextKey(store);
  try {
    return await join(store, request);
  } catch (error) {
    // After a power cut, the present key may be the one that has used the token up.
    const mayBeMember = ['name_taken', 'token_used_up'];
    if (!(error instanceof CodedError && mayBeMember.includes(error.code))) throw error;
    await store.remove(NEXT_KEY);
    return join(store, request);
  }
}

/** Ignores a file that a power cut has left behind after its key came into use. */
async function readNextKey(store: Store): Promise<string | null> {
  const [present, next] = [await readMemberKey(store), await readText(store, NEXT_KEY)];
  return next !== present && next?.endsWith(present) ? next : null;
}

/** Stores an existing private key, for a node that the parent already knows by that key. */
export function writeMemberKey(store: Store, keyPem: string): Promise<void> {
  return writeText(store, KEY, keyPem);
}

/** Reads this cluster's identity at its parent. Returns null if there is no parent. */
export async function readParentIdentity(store: Store): Promise<ParentIdentity | null> {
  const parent = (await readProfile(store))?.parent ?? null;
  if (parent === null) return null;
  const { url, name, broker } = parent;
  return { url, name, ...(broker === undefined ? {} : { broker }), ...(await readIdentity(store)) };
}

/**
 * Stores this cluster's identity at its parent. The profile is written last, because it is what
 * marks the cluster as having a parent.
 */
export async function writeParentIdentity(store: Store, parent: ParentIdentity): Promise<void> {
  const { url, name, broker } = parent;
  await writeParentUrls(store, []); // they may belong to another parent
  await writeIdentity(store, parent);
  const profile = await readProfile(store);
  if (profile)
    await writeProfile(store, {
      ...profile,
      parent: { url, name, ...(broker === undefined ? {} : { broker }) },
    });
  await updateOwnSpares(store);
}

/** Deletes the stored parent identity. Called when a replica is no longer a voter. */
export async function removeParentIdentity(store: Store): Promise<void> {
  await completeWrites(store);
  const profile = await readProfile(store);
  const spentToken = profile?.parent?.joinedWith ?? profile?.spentToken;
  if (profile?.parent) await writeProfile(store, { ...profile, parent: null, spentToken });
  for (const name of [CERTIFICATE, KEY, PARENT_CA]) {
    await store.remove(name);
    await store.remove(`${name}.damaged`);
  }
  await updateOwnSpares(store);
}

interface JoinParameters {
  readonly url: string;
  readonly token: string;
  /** The fingerprint that the parent's CA must have. Defaults to the one in the token. */
  readonly caFingerprint?: string | undefined;
  readonly name: string;
  readonly kind: ChildKind;
  readonly clock: Pick<Clock, 'nowMs'>;
}

/**
 * Joins with a token. The key is stored before the request, so that a retry after a lost response
 * joins as the same member. The certificate is stored afterwards.
 */
export async function join(store: Store, request: JoinParameters): Promise<ParentInfo> {
  try {
    return await requestJoin(store, request);
  } catch (error) {
    // The machine was removed after a join whose response it has missed.
    if (!(error instanceof CodedError && error.code === 'key_revoked')) throw error;
    await prepareNextKey(store);
    return requestJoin(store, request);
  }
}

async function requestJoin(store: Store, request: JoinParameters): Promise<ParentInfo> {
  const { joinParent } = await import('../adapters/tls/join-client.ts');
  const nextKeyPem = await readNextKey(store);
  const keyPem = nextKeyPem ?? (await readMemberKey(store));
  const answer = await joinParent({ ...request, keyPem });
  if ((await readParentUrls(store)).length > 0) await writeParentUrls(store, []); // they belong to another parent
  await writeIdentity(store, { ...answer, keyPem });
  if (nextKeyPem !== null) await store.remove(NEXT_KEY);
  return {
    url: request.url,
    name: answer.orchestratorName,
    ...optional('broker', answer.broker),
    ...optional('isFree', answer.isFree),
  };
}

/** What a feature needs to open its own connections to the parent. */
export interface ParentEndpoint {
  /** The parent's replicas, starting with the one that is most likely to respond. */
  readonly urls: readonly string[];
  readonly identity: ChildIdentity;
}

export interface ParentMembership {
  /** Opens a new link to the parent. Only one may be open at a time. */
  openLink(): ParentLinkComponents;
  /** Stores and uses the identity that another voter of this cluster has obtained. */
  adopt(identity: ChildIdentity): Promise<void>;
  /** The URL of the parent's replica that this node is linked with, or will dial next. */
  parentUrl(): string;
  /** Replaces the known URLs of the parent's replicas, and stores them if they have changed. */
  learnParentUrls(urls: readonly string[]): void;
  /** Dials the stream with this id, which the parent has requested. */
  dialBack(id: string): Promise<Duplex>;
  readonly request: RequestParent;
  readonly endpoint: () => ParentEndpoint;
  /** Opens a tunnel to the parent, which carries connections between services. */
  openTunnel(): Promise<Tunnel>;
  /** The current key and certificate of this child. */
  readonly identity: ChildIdentity;
  /** Streams a large response from any replica. */
  download(path: string): Promise<AsyncIterable<Uint8Array>>;
  close(): void;
}

/**
 * Sends a request with the child's certificate. Resolves to the parsed response of a leading
 * replica.
 */
export type RequestParent = (
  method: HttpsCall['method'],
  path: string,
  body?: unknown,
  timeoutMs?: number,
  signal?: AbortSignal,
) => Promise<unknown>;

/**
 * Creates a function that sends a request to the parent, trying each of its replicas in `urls` in
 * turn.
 */
export function requestTo(
  urls: () => readonly string[],
  identity: () => ChildIdentity,
): RequestParent {
  return requestAt((attempt) => tryEach(urls(), attempt), identity);
}

function requestAt(atParent: AtParent, identity: () => ChildIdentity): RequestParent {
  return async (method, path, body, timeoutMs, signal) => {
    const { call } = await import('../adapters/tls/call.ts');
    const trust = identity();
    return atParent((url) => call({ url, method, path, trust, body, timeoutMs, signal }));
  };
}

export interface MembershipComponents {
  readonly loop: MachineLoop;
  readonly store: Store;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface MembershipInit {
  readonly name: string;
  readonly parent: ParentInfo;
  readonly machine: OwnMachine;
  /** An address that the operator has given, which is tried if the known ones do not work. */
  readonly givenUrl?: string | undefined;
  readonly share?: ShareIdentity;
}

export async function openMembership(
  components: MembershipComponents,
  init: MembershipInit,
): Promise<ParentMembership> {
  const { store, clock, logger } = components;
  const { name, parent } = init;
  const replicas = new Addresses({
    configured: new URL(parent.url).origin,
    learned: (await readParentUrls(store)).filter(isServerAddress),
    random: systemRandom,
  });
  const stored = await readIdentity(store);
  const search = createParentSearch(components, replicas, init, () => identity.present.caPem);
  const headers = await readMachineHeaders(init.machine);
  const guard = new CopyGuard();
  const atParent = searchOnFailure(replicas, search, guard);
  const identity: MemberIdentity = new MemberIdentity({ ...components, atParent }, stored, init);
  const learnParentUrls = createUrlLearner(components, replicas);
  const { broker } = parent;
  const keepalive = new KeepaliveSearch(
    PAIR_VARIABLE in process.env ? PAIRED_KEEPALIVE_MS : undefined,
  );
  const createUplink = () =>
    new MqttUplink(
      { clock, warn: (message, details) => logger.warn(details, message) },
      {
        addresses: broker ? new Addresses({ configured: broker, random: systemRandom }) : replicas,
        name,
        tls: () => (broker ? dialOptions : dialAnyReplicaOptions)(identity.present),
        search: keepalive,
        headers,
      },
    );
  return {
    openLink: () => {
      const uplink = createUplink();
      return {
        uplink: broker === undefined ? identity.watch(guard.watch(search.watch(uplink))) : uplink,
        newSessionId: () => randomBytes(9).toString('base64url'),
        roundTripMs: () => uplink.roundTripMs,
        onOrchestrators: learnParentUrls,
      };
    },
    adopt: (next) => identity.adopt(next),
    parentUrl: () => replicas.current,
    learnParentUrls,
    dialBack: async (id) => {
      const { dialBack } = await import('../adapters/streams/dial-back.ts');
      const keepaliveMs = keepalive.current.intervalMs;
      const options = { ...dialOptions(identity.present), keepaliveMs };
      return atParent((url) => dialBack(url, id, options));
    },
    request: requestAt(atParent, () => identity.present),
    endpoint: () => {
      guard.check();
      return { urls: [replicas.current, ...replicas.all], identity: identity.present };
    },
    openTunnel: async () => {
      const { dialTunnel } = await import('../services/connections/node/dial-tunnel.ts');
      const { intervalMs } = keepalive.current;
      return atParent((url) => dialTunnel(url, identity.present, intervalMs));
    },
    get identity() {
      return identity.present;
    },
    download: async (path) => {
      const { download } = await import('../adapters/tls/download.ts');
      return atParent((url) => download({ url, path, trust: identity.present }));
    },
    close: () => {
      search.stop();
      identity.close();
    },
  };
}

function createUrlLearner({ store, logger }: MembershipComponents, replicas: Addresses) {
  let writing = Promise.resolve();
  return (urls: readonly string[]) => {
    if (!replicas.update(urls.filter(isServerAddress))) return;
    writing = writing
      .then(() => writeParentUrls(store, replicas.all))
      .catch((error) =>
        logger.warn({ problem: problemOf(error) }, "cannot save the orchestrator's addresses"),
      );
  };
}

function searchOnFailure(replicas: Addresses, search: ParentSearch, guard: CopyGuard): AtParent {
  return async (attempt) => {
    guard.check();
    return tryEach([...new Set([...replicas.all, ...replicas.candidates])], attempt).catch(
      (error) => {
        if (error instanceof CodedError && ADDRESS_ERRORS.includes(error.code))
          search.requestFailed();
        throw error;
      },
    );
  };
}

function createParentSearch(
  { clock, logger }: MembershipComponents,
  replicas: Addresses,
  { givenUrl, parent }: MembershipInit,
  caPem: () => string,
): ParentSearch {
  const given = givenUrl === undefined ? [] : [givenUrl];
  replicas.suggest(given);
  return new ParentSearch({
    clock,
    search: async () => {
      if (isLoopbackUrl(parent.url)) return false;
      const { findReplicas } = await import('./discovery/find-replicas.ts');
      const urls = (await findReplicas(clock, caPem())).map(({ url }) => url);
      const isNew = replicas.suggest([...urls, ...given]);
      if (isNew)
        logger.info({ urls: urls.join(', ') }, 'found the orchestrator at another address');
      return isNew;
    },
    onFailure: (error) =>
      logger.warn({ problem: problemOf(error) }, 'cannot search for the orchestrator'),
  });
}

/** Throws `unreachable`, or `wrong_ca` if the server at `url` is not this member's parent. */
export async function checkParentAt(store: Store, url: string, timeoutMs: number): Promise<void> {
  const { call } = await import('../adapters/tls/call.ts');
  const { caPem } = await readIdentity(store);
  await call({ url, method: 'GET', path: '/v1/ca', trust: { caPem }, timeoutMs });
}

/**
 * Tries each URL in turn and returns the first successful result. If all fail, rejects with the
 * first error.
 */
async function tryEach<T>(
  urls: readonly string[],
  attempt: (url: string) => Promise<T>,
): Promise<T> {
  let first: unknown = null;
  for (const url of urls) {
    try {
      return await attempt(url);
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      first ??= error;
    }
  }
  throw first;
}

async function readIdentity(store: Store): Promise<ChildIdentity> {
  const documents = await readTogether(store, [KEY, CERTIFICATE, PARENT_CA]);
  const read = (name: string, parse: (pem: string) => unknown) => {
    const pem = documents[name] ?? '';
    try {
      parse(pem);
      return pem;
    } catch (cause) {
      const problem = `this node has joined, but documents/${name} is missing or unreadable`;
      throw new CodedError('data_dir_corrupt', problem, [], cause);
    }
  };
  return {
    keyPem: read(KEY, createPrivateKey),
    certificatePem: read(CERTIFICATE, (pem) => new X509Certificate(pem)),
    caPem: read(PARENT_CA, (pem) => new X509Certificate(pem)),
  };
}

function problemOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
