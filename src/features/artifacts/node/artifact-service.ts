/**
 * The artifacts of an orchestrator's replica (ADR 0034). The service accepts them from clients, and
 * passes them on to children and other replicas.
 *
 *  - artifacts/stored-on-majority: An acknowledged artifact is on the disks of a majority of the
 *    voters.
 */

import { join } from 'node:path';
import { download } from '../../../adapters/tls/download.ts';
import { Condition } from '../../../async/condition.ts';
import type { MachineLoop, ProbeHandle } from '../../../async/machine-loop.ts';
import { keyAtParent, type ProgramObjects } from '../../../core/access/program-objects.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { type ChildPeer, isMember } from '../../../core/model/messages/membership.ts';
import { type ObjectView, objectViewSchema } from '../../../core/model/object.ts';
import type { RequestRefusal } from '../../../core/model/requests.ts';
import {
  type BlobReference,
  blobOf,
  diskBytesOfFolder,
  type FolderFile,
} from '../../../core/model/spec/artifact.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import { quorumOf } from '../../../core/raft/membership.ts';
import type { OrchestratorDriver } from '../../../drivers/orchestrator/orchestrator-driver.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import { type ChildDialer, dialChild } from '../../../server/orchestrator/dial-child.ts';
import type { ParentConnection } from '../../../server/orchestrator/parent-connection.ts';
import type { ReplicaEvents } from '../../../server/orchestrator/replica-events.ts';
import type { ReplicatedGroup } from '../../../server/replica/replicated-group.ts';
import type { Subsystem } from '../../../server/subsystem.ts';
import type { BlobService } from '../api/components.ts';
import type { DeltaRequest } from '../core/delta-request.ts';
import { ObjectTable } from '../core/object-table.ts';
import { objectUsesOf } from '../core/object-uses.ts';
import { namedBlobs, usedBlobs } from '../core/used-blobs.ts';
import { ArtifactFiles, createParentSource } from './artifact-files.ts';
import type { BlobSource, ObtainOptions } from './blob-cache.ts';
import { BlobOffer, BlobOffers } from './blob-offers.ts';
import type { BlobUsers } from './blob-space.ts';
import { ChildReads } from './child-reads.ts';
import { COPIES_TIMEOUT_MS, copyBlobs } from './copy-blobs.ts';
import { ExpiryProbe } from './expiry/expiry-probe.ts';
import { ObjectCopies, parentOfflineError } from './object-copies.ts';

/**
 * The delay after a change of the log, or after a failure, before the replica looks for blobs that
 * it lacks.
 */
const CHECK_DELAY_MS = 1_000;
const RETRY_MS = 10_000;
/** A site has to find a truncated file while it can still reach its parent. */
const SIZE_CHECK_MS = 3_600_000;
/** How long a restarted follower gets to apply its log before it trusts that a blob is unused. */
const CATCH_UP_MS = 10_000;

export interface ArtifactServiceComponents extends ChildDialer {
  readonly loop: MachineLoop;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly core: Pick<Orchestrator, 'isInformed' | 'leads' | 'state' | 'viaOf'>;
  readonly group: Pick<ReplicatedGroup, 'dialUrl' | 'membership' | 'otherVoters' | 'replicaNamed'>;
  readonly events: ReplicaEvents;
  readonly driver: Pick<OrchestratorDriver, 'parentConnected'>;
  readonly parent: Pick<ParentConnection, 'download' | 'request' | 'url'>;
}

export class ArtifactService implements Subsystem, BlobService {
  readonly childReads: ChildReads;
  /** Fetches the blobs that children have. */
  readonly offers: BlobOffers;
  readonly #components: ArtifactServiceComponents;
  /** The id of this replica. */
  readonly #id: string;
  readonly #files: ArtifactFiles;
  /** The node in this process. */
  #node: BlobUsers = { used: () => [] };
  /** The artifacts that this replica holds, by `keyOf`. */
  readonly #held = new Set<string>();
  readonly #retained: (() => readonly BlobReference[])[] = [];
  /** The last copies of objects that clients of this cluster have read. */
  readonly #parentObjects: ObjectCopies;
  readonly #expiry: ExpiryProbe;
  #informedSinceMs = Number.POSITIVE_INFINITY;
  #probe: ProbeHandle | undefined;
  #sizesCheckedMs: number;

  /** `directory` is the machine's data directory. */
  constructor(components: ArtifactServiceComponents, id: string, directory: string) {
    const { clock, core, logger, loop } = components;
    this.#components = components;
    this.#id = id;
    this.#sizesCheckedMs = clock.elapsedMs();
    this.offers = new BlobOffers({
      clock,
      dial: (child) => dialChild(components, child),
      obtain: (blob) => this.obtain(blob, { isUpload: true }),
      // A node that is also a replica may read every blob, because it holds all of them anyway.
      mayRead: async (child, sha256) =>
        components.group.membership.some(({ name }) => name === child) ||
        (await this.childReads.mayRead(child, sha256)),
    });
    this.#expiry = new ExpiryProbe(
      {
        loop,
        removeCopies: () => this.#parentObjects.removeExpired(),
        removeBytes: () => this.#files.cache.removeExpired(),
      },
      directory,
    );
    const onExpiring = (hash: string, inMs: number) => {
      this.#expiry.wake(inMs);
      return this.#files.markExpiring(hash);
    };
    this.#parentObjects = new ObjectCopies(
      { clock, logger, onExpiring, has: (blob) => this.#files.has(blob) },
      join(directory, 'parent-objects'),
    );
    const used = () => [
      ...usedBlobs(core.state),
      ...this.#node.used(),
      ...this.#retained.flatMap((blobs) => blobs()),
      ...this.#parentObjects.blobs(),
    ];
    const onDamaged = (hash: string) => {
      logger.warn({ hash }, 'removed a damaged blob');
      this.#held.clear();
      this.#probe?.wake(CHECK_DELAY_MS);
    };
    this.#files = new ArtifactFiles(
      {
        clock,
        used,
        onDamaged,
        cached: () => this.#listCached(),
        removeUnpacked: async () => this.#node.removeUnpacked?.(),
        sources: (blob) => this.#sourcesOf(blob),
      },
      directory,
    );
    const { cache, packages } = this.#files;
    const filesOf = (folder: BlobReference) => cache.obtainList(folder);
    this.childReads = new ChildReads({
      core,
      filesOf,
      hasList: (folder) => cache.has({ ...folder, folder: false }),
      packages,
      parentObjects: this.#parentObjects,
    });
  }

  start(): void {
    const { events, loop } = this.#components;
    this.#probe = loop.add({
      subject: 'the cached files',
      everyMs: SIZE_CHECK_MS,
      timeoutMs: SIZE_CHECK_MS, // it includes downloads
      run: () => this.#check(),
    });
    events.on('stateChanged', () => this.#followState());
    this.#expiry.start();
    this.#followState();
  }

  stop(): void {
    this.#probe?.remove();
    this.#expiry.stop();
  }

  /** Keeps the bytes of expired objects until the node in this process says what it uses. */
  expectNode(): void {
    this.#node = { used: () => [], cached: () => null };
  }

  get files(): ArtifactFiles {
    return this.#files;
  }

  /** Before each eviction, `blobs` is asked for blobs that must stay. */
  retain(blobs: () => readonly BlobReference[]): void {
    this.#retained.push(blobs);
  }

  /** The artifact placer for the node in this process. */
  placerFor(node: BlobUsers): ArtifactFiles {
    this.#node = node;
    return this.#files;
  }

  checkChild(peer: ChildPeer): void {
    const child = this.#components.core.state.children.get(peer.name);
    if (!isMember(child?.record, peer)) throw new CodedError('not_a_member', peer.name);
  }

  receive(...piece: Parameters<BlobService['receive']>): Promise<number> {
    return this.#files.cache.receive(...piece);
  }

  read(blob: BlobReference, from: number): Promise<AsyncIterable<Uint8Array>> {
    return this.#files.cache.read(blob, from);
  }

  async readDelta(
    blob: BlobReference,
    from: number,
    delta: DeltaRequest,
    child: string,
  ): Promise<AsyncIterable<Uint8Array>> {
    const bases = await this.childReads.selectBases(child, blob.sha256, delta.bases);
    return this.#files.cache.readDelta(blob, from, { ...delta, bases }, child);
  }

  filesOf(folder: BlobReference): Promise<readonly FolderFile[]> {
    return this.#files.cache.filesOf(folder);
  }

  readOwn(blob: BlobReference, from: number): Promise<AsyncIterable<Uint8Array>> {
    return this.#files.read(blob, from);
  }

  async parentObject(key: string): Promise<ObjectView | null> {
    const { clock, driver, parent } = this.#components;
    const above = keyAtParent(key);
    if (above === null || parent.url === null) return null;
    const ask = async () => {
      const path = `/v1/children/objects/${encodeURIComponent(above)}?expires=true`;
      const object = tolerant(objectViewSchema).parse(await parent.request('GET', path));
      // A region that is offline itself sends the time at which it read its own copy.
      return { ...object, key, readAtMs: object.readAtMs ?? clock.nowMs() };
    };
    try {
      const copies = this.#parentObjects;
      const object = await (driver.parentConnected ? copies.read(key, ask) : copies.find(key));
      if (object) return object;
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      if (error.code === 'not_found') return null;
    }
    throw parentOfflineError(key);
  }

  verify(sha256: string): Promise<boolean> {
    return this.#files.cache.verify(sha256);
  }

  has(blob: BlobReference): Promise<boolean> {
    return this.#files.has(blob);
  }

  obtain(blob: BlobReference, options?: ObtainOptions): Promise<void> {
    return this.#files.cache.obtain(blob, options);
  }

  async obtainFrom(child: string, blob: BlobReference): Promise<void> {
    if (!(await this.offers.accept(new BlobOffer(child, blob))))
      throw new CodedError('artifact_missing', `blob ${blob.sha256}`);
  }

  objectUsesOf(child: string, id: string): ProgramObjects {
    return objectUsesOf(this.#components.core.state, child, id);
  }

  async sizeOf(folder: BlobReference): Promise<number> {
    return folder.bytes + diskBytesOfFolder(await this.#files.cache.filesOf(folder));
  }

  /**
   * Asks the other voters to copy these blobs. Returns null once a majority has them on disk, and
   * otherwise the reason why they cannot be acknowledged yet (artifacts/stored-on-majority).
   */
  copyToMajority(name: string, blobs: readonly BlobReference[]): Promise<RequestRefusal | null> {
    return this.#files.cache.whileNaming(blobs, () => this.#copyToMajority(name, blobs));
  }

  #followState(): void {
    this.#probe?.wake(CHECK_DELAY_MS);
    const hashes = this.#components.core.state.part(ObjectTable).takeExpiringHashes();
    for (const hash of hashes) this.#files.expiring.mark(hash);
    if (hashes.length > 0 || this.#expiry.isActive) this.#expiry.wake(CHECK_DELAY_MS);
  }

  #listCached(): readonly BlobReference[] | null {
    const { clock, core } = this.#components;
    if (core.isInformed) this.#informedSinceMs = Math.min(this.#informedSinceMs, clock.elapsedMs());
    if (!core.leads && clock.elapsedMs() - this.#informedSinceMs < CATCH_UP_MS) return null;
    const ofNode = this.#node.cached ? this.#node.cached() : [];
    return ofNode && [...ofNode, ...this.#parentObjects.values().map(blobOf)];
  }

  async #copyToMajority(
    name: string,
    blobs: readonly BlobReference[],
  ): Promise<RequestRefusal | null> {
    const { clock, group, identity } = this.#components;
    const { cache } = this.#files;
    // Check that each blob is stored with the size that its reference claims, because quotas and
    // downloads rely on that size.
    for (const blob of blobs)
      if (!(await cache.has(blob)) || (await cache.hasWrongSize(blob)))
        return { code: 'artifact_missing', what: name, details: [] };
    const voters = group.otherVoters;
    const needed = quorumOf(voters.length + 1) - 1;
    let copies = 0;
    const failures: unknown[] = [];
    const changed = new Condition();
    for (const voter of voters)
      void copyBlobs(group.dialUrl(voter), blobs, identity.replica)
        .then(
          () => (copies += 1),
          (error: unknown) => failures.push(error),
        )
        .then(() => changed.notifyAll());
    const isOver = () => copies >= needed || copies + failures.length === voters.length;
    await changed.waitUntil(clock, COPIES_TIMEOUT_MS, isOver);
    if (copies >= needed) return null;
    const what = `${name} is on ${copies + 1} of ${voters.length + 1} voters`;
    const isFull = failures.some((one) => one instanceof CodedError && one.code === 'disk_full');
    return { code: isFull ? 'disk_full' : 'unavailable', what, details: [] };
  }

  /**
   * Returns the sources for a missing blob. The other replicas come before the parent, so that a
   * site downloads only one copy.
   */
  #sourcesOf(wanted: BlobReference): readonly BlobSource[] {
    const { group, identity, parent } = this.#components;
    const replicas = group.membership.filter(({ id }) => id !== this.#id);
    const others: BlobSource[] = replicas.map((replica) => ({
      read: ({ bytes, sha256 }, from) => {
        const path = `/v1/replicas/blobs/${sha256}?bytes=${bytes}&from=${from}`;
        const trust = { ...identity.replica, replica: replica.id };
        return download({ url: group.dialUrl(replica), path, trust });
      },
    }));
    const sources = [...this.offers.sourcesOf(wanted), ...others];
    if (parent.url !== null) sources.push(createParentSource(parent));
    return sources;
  }

  /**
   * Fetches the blobs that the log names and this replica lacks. Every replica must hold them, even
   * one that was offline or does not vote.
   */
  async #check(): Promise<void> {
    const { clock, core, logger } = this.#components;
    let problem: unknown = null;
    const checksSizes = clock.elapsedMs() - this.#sizesCheckedMs >= SIZE_CHECK_MS / 2;
    if (checksSizes) this.#sizesCheckedMs = clock.elapsedMs();
    const named = namedBlobs(core.state);
    // The key includes `folder`, because one team may use a blob as a file while another uses it as
    // a folder.
    const keyOf = ({ folder, sha256 }: BlobReference) => `${sha256} ${folder}`;
    const keys = new Set(named.map(keyOf));
    for (const key of this.#held) if (!keys.has(key)) this.#held.delete(key);
    for (const blob of named) {
      if (checksSizes && (await this.#files.cache.hasWrongSize(blob).catch(() => true)))
        this.#held.delete(keyOf(blob));
      if (this.#held.has(keyOf(blob))) continue;
      try {
        await this.obtain(blob);
        this.#held.add(keyOf(blob));
      } catch (error) {
        problem = error;
      }
    }
    if (problem === null) return;
    logger.warn(
      { problem: String(problem) },
      'some artifacts are missing on this replica; retrying',
    );
    this.#probe?.wake(RETRY_MS);
  }
}
