/** Connects the router of copies to a replica: its BackupStore, its children and its parent. */
import { setMaxListeners } from 'node:events';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { abortAfter } from '../../../../async/sleep.ts';
import type { ClockHistory } from '../../../../core/base/clock-history.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import type { ChildPeer } from '../../../../core/model/messages/membership.ts';
import { callNode } from '../../../../io/node-client.ts';
import { dialChild } from '../../../../server/orchestrator/dial-child.ts';
import type { ReplicaFeatureComponents } from '../../../../server/orchestrator/replica-feature.ts';
import type { NodeSettings } from '../../../../server/up/run-node.ts';
import { type ChildCopyAccess, quotaHolderOf } from '../../core/copies/child-access.ts';
import {
  CALL_PEER_STORE,
  type CopyCall,
  type CopyReply,
  copyReplySchema,
  copyRequestSchema,
  expectReply,
} from '../../core/copies/messages.ts';
import {
  declaredStoreOf,
  type S3Settings,
  type SealedStoreSpec,
  STORE_DEFAULTS,
} from '../../core/copies/schema.ts';
import { findAllowance } from '../../core/copies/store-place.ts';
import type { BackupStorage } from '../../ports/copies/backup-storage.ts';
import type { CopyCatalog } from '../../ports/snapshot-copies.ts';
import { AllowanceLedger } from './allowance-ledger.ts';
import { type BackupArchives, createArchives } from './archives.ts';
import { type CopyPlace, CopyRouter } from './copy-router.ts';
import { CopyStore } from './copy-store.ts';
import { FolderStorage } from './folder-storage.ts';
import { decodeFrame, encodeFrame, type SendCopyCall, splitFrame } from './frames.ts';
import { createParentChannel } from './parent-channel.ts';
import { S3Storage } from './s3-storage.ts';

/** A peer that has just failed must not hold up a listing or a restore from the store for long. */
const PEER_LOOKUP_MS = 10_000;
/** An offline site asks its parent only briefly, in case the link has just returned. */
const OFFLINE_LOOKUP_MS = 5_000;

interface CopyServiceComponents extends ReplicaFeatureComponents {
  readonly access: ChildCopyAccess;
  readonly history: ClockHistory;
}

export class CopyService {
  readonly router: CopyRouter;
  readonly archives: BackupArchives;
  readonly #components: CopyServiceComponents;
  readonly #directory: string;
  readonly #startedWithParent: boolean;
  readonly #stopped = new AbortController();
  readonly #folder: CopyStore;
  readonly #allowances: AllowanceLedger;
  #bucket: { readonly settings: string; readonly store: CopyStore } | null = null;

  constructor(components: CopyServiceComponents, { directory, profile }: NodeSettings) {
    const { clock, core, driver, parent } = components;
    this.#components = components;
    this.#directory = join(directory, 'backup-store');
    this.#allowances = new AllowanceLedger(join(directory, 'backup-allowance.json'));
    this.#startedWithParent = Boolean(profile.parent);
    setMaxListeners(0, this.#stopped.signal); // one for each request that is under way
    this.#folder = this.#createStore(new FolderStorage(this.#directory), () => true);
    const channel = createParentChannel(() => parent.endpoint());
    const toParent: SendCopyCall = (call, signal) =>
      call.type === 'list' && driver.isParentOffline
        ? abortAfter(clock, OFFLINE_LOOKUP_MS, signal, (limited) => channel(call, limited))
        : channel(call, signal);
    this.router = new CopyRouter({
      stores: () => this.#stores(),
      hasDeclaredStore: () => declaredStoreOf(core.state) !== undefined,
      parent: () => (this.#hasParent ? toParent : null),
      nodes: () =>
        [...core.state.children.values()].flatMap(({ record }) =>
          record.kind === 'cluster' || record.isFree ? [] : record.name,
        ),
      isOnline: (node) => this.#isOnline(node),
      callPeer: (node) => (call, signal) => this.#callPeer(node, call, signal),
      keyOf: (site) => this.#cipher.backupKey(site),
    });
    const send: SendCopyCall = (call, signal) => this.#routeOwn(call, signal);
    this.archives = createArchives({ clock, send }, this.#stopped.signal);
  }

  /** A child waits for each reply, so delaying its chunks also limits the rate of its uploads. */
  async serve(
    peer: ChildPeer,
    frame: Buffer,
    signal: AbortSignal,
  ): Promise<AsyncIterable<Uint8Array>> {
    const { access, clock, pacer } = this.#components;
    const pace = (pieces: Uint8Array[]) => pacer.pace(peer.name, Readable.from(pieces));
    const call = access.admit(peer, decodeFrame(copyRequestSchema, frame), clock.elapsedMs());
    if (call.type === 'write' && peer.kind === 'node') await this.#charge(peer.name, call, frame);
    const [reply] = await Promise.all([
      this.router.route(call, signal, peer.name),
      finished(Readable.from(pace([frame])).resume()),
    ]);
    return pace(splitFrame(reply));
  }

  async #charge(node: string, { allowance: terms, to }: CopyCall<'write'>, frame: Buffer) {
    const { clock, core } = this.#components;
    if (!terms || to !== 'store') return;
    const allowance = findAllowance(core.state, node, { ...terms, hasParent: this.#hasParent });
    const amounts = { bytes: frame.length, leftBytes: terms.leftBytes };
    if (allowance) await this.#allowances.charge(allowance, amounts, clock.nowMs());
  }

  /** Whether the store for a site's new copies lists this one. Reads none of its data. */
  async hasCopy(
    copy: Pick<CopyCall<'check'>, 'application' | 'id' | 'site'>,
    signal: AbortSignal,
  ): Promise<boolean> {
    const call = { type: 'check', to: 'store', from: Number.MAX_SAFE_INTEGER, ...copy } as const;
    return expectReply('check', await this.#routeOwn(call, signal)).isIntact;
  }

  async list(application: string, signal: AbortSignal): ReturnType<CopyCatalog['list']> {
    const reply = await this.#routeOwn({ type: 'list', site: '', scope: '', application }, signal);
    const { items, problems } = expectReply('list', reply);
    return { items, problems };
  }

  revealKey(site: string): string {
    if (site !== '' && !this.#isStore)
      throw new CodedError(
        'conflict',
        `the key of ${site} is at the orchestrator that has the backup store`,
      );
    return this.#cipher.backupKey(site);
  }

  stop(): void {
    this.#stopped.abort();
  }

  /** Validates the request like that of a child, because its names become paths. */
  async #routeOwn(call: CopyCall, signal: AbortSignal): Promise<CopyReply> {
    return this.router.route(decodeFrame(copyRequestSchema, encodeFrame(call)), signal);
  }

  #stores(): [CopyPlace, ...CopyPlace[]] {
    const s3 = declaredStoreOf(this.#components.core.state)?.s3;
    const folder: CopyPlace = {
      name: 'folder',
      send: async (call, signal) => {
        const reply = await this.#folder.handle(call, signal);
        if (reply.type === 'list' && !s3 && this.#isStore && this.#isReplicated)
          reply.problems.push(
            'backup store: copies in the folders of other replicas are not listed',
          );
        return reply;
      },
    };
    if (!s3) return [folder];
    return [
      {
        name: 's3',
        send: async (call, signal) => this.#bucketFor(s3).handleUntilAborted(call, signal),
      },
      folder,
    ];
  }

  #bucketFor({ credentials, ...address }: NonNullable<SealedStoreSpec['s3']>): CopyStore {
    const settings = JSON.stringify([address, credentials.digest]);
    if (this.#bucket?.settings === settings) return this.#bucket.store;
    const keys = JSON.parse(this.#cipher.open(credentials.text)) as Pick<
      S3Settings,
      'accessKey' | 'secretKey'
    >;
    const storage = new S3Storage({ ...address, ...keys }, this.#stopped.signal);
    const store: CopyStore = this.#createStore(
      storage,
      () => this.#components.core.leads && this.#bucket?.store === store,
    );
    this.#bucket = { settings, store };
    return store;
  }

  #createStore(storage: BackupStorage, isInCharge: () => boolean): CopyStore {
    const { clock, core, history, logger } = this.#components;
    return new CopyStore(
      {
        clock,
        history,
        storage,
        settings: () => declaredStoreOf(core.state) ?? STORE_DEFAULTS,
        quotaHolderOf: (site) => quotaHolderOf(core.state, site),
        assertInCharge: () => {
          if (this.#stopped.signal.aborted || !isInCharge()) throw new CodedError('not_leading');
        },
        onSweepFailed: (error) =>
          logger.warn({ problem: String(error) }, 'cannot delete expired backups'),
      },
      this.#directory,
    );
  }

  async #callPeer(node: string, call: CopyCall, signal: AbortSignal): Promise<CopyReply> {
    const { clock, core } = this.#components;
    if (!this.#isOnline(node)) throw new CodedError('unreachable', `${node} is offline`);
    const { retain, siteQuota } = declaredStoreOf(core.state) ?? STORE_DEFAULTS;
    const input = { frame: encodeFrame(call).toString('base64'), retain, siteQuota };
    const dial = (child: string) => dialChild(this.#components, child);
    const timeoutMs = call.type === 'list' || call.type === 'open' ? PEER_LOOKUP_MS : undefined;
    const { frame } = await callNode({ clock, dial }, node, CALL_PEER_STORE, input, {
      signal,
      timeoutMs,
    });
    return decodeFrame(copyReplySchema, Buffer.from(frame, 'base64'));
  }

  #isOnline(node: string): boolean {
    const { core } = this.#components;
    return core.hasSession(node) || core.viaOf(node) !== null;
  }

  get #hasParent(): boolean {
    const { parent } = this.#components;
    return this.#startedWithParent || parent.url !== null || parent.lacksIdentity;
  }

  get #isStore(): boolean {
    return !this.#hasParent || declaredStoreOf(this.#components.core.state) !== undefined;
  }

  get #isReplicated(): boolean {
    return this.#components.group.otherVoters.length > 0;
  }

  get #cipher() {
    const { cipher } = this.#components.identity;
    if (cipher === null) throw new CodedError('not_leading', 'only voters have the backup keys');
    return cipher;
  }
}
