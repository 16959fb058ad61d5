/**
 * Takes a request to the place that serves it: one of the orchestrator's stores, one of its nodes,
 * or its parent. Passwords are encrypted and decrypted here, so no storage and no peer sees one.
 */

import { unreachable } from '../../../../core/base/assert.ts';
import { limits } from '../../../../core/base/limits/limits.ts';
import { listNames } from '../../../../core/base/list-names.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import { ARCHIVES, translateApplication } from '../../core/copies/layout.ts';
import { copyLimits } from '../../core/copies/limits.ts';
import {
  type CopyCall,
  type CopyHeader,
  type CopyReply,
  expectReply,
  PEER_SOURCE,
} from '../../core/copies/messages.ts';
import type { ForgetRequest, ForgottenCopy } from '../../core/copies/schema.ts';
import { backupLimits } from '../../core/limits.ts';
import type { ListedSnapshot } from '../../core/snapshot.ts';
import { hashOf } from './files.ts';
import type { SendCopyCall } from './frames.ts';
import { openPassword, sealPassword } from './passwords.ts';

const UP = '../';

export interface CopyPlace {
  readonly name: string;
  readonly send: SendCopyCall;
}

export interface CopyRouterComponents {
  /** The store for new copies comes first. The others may have copies from earlier settings. */
  readonly stores: () => readonly [CopyPlace, ...CopyPlace[]];
  readonly hasDeclaredStore: () => boolean;
  /** Null at the root. */
  readonly parent: () => SendCopyCall | null;
  readonly nodes: () => readonly string[];
  readonly isOnline: (node: string) => boolean;
  readonly callPeer: (node: string) => SendCopyCall;
  readonly keyOf: (site: string) => string;
}

interface CopySource extends CopyPlace {
  /** Set for a peer. */
  readonly node?: string;
}

export class CopyRouter {
  readonly #components: CopyRouterComponents;

  constructor(components: CopyRouterComponents) {
    this.#components = components;
  }

  /** `child` has sent the request, unless it is the orchestrator's own. */
  async route(call: CopyCall, signal: AbortSignal, child?: string): Promise<CopyReply> {
    switch (call.type) {
      case 'commit':
      case 'write':
      case 'check':
        return this.#deliver(call, signal, child);
      case 'list':
        return this.#list(call, signal);
      case 'open':
        return this.#open(call, signal);
      case 'read': {
        const name = call.source.startsWith(UP) ? UP : call.source;
        const source = this.#sourcesFor(call).find((one) => one.name === name);
        if (!source) throw new CodedError('not_found', 'the store that had this copy');
        return source.send({ ...call, source: call.source.slice(name.length) }, signal);
      }
      case 'forget':
        throw new CodedError('forbidden', 'deletions are not relayed');
      default:
        return unreachable(call);
    }
  }

  /** Deletes a snapshot from the orchestrator's own stores and nodes, once `audit` has resolved. */
  async forget(
    { application, id: prefix, site: origin }: ForgetRequest,
    audit: (id: string) => Promise<unknown>,
    signal: AbortSignal,
  ): Promise<ForgottenCopy> {
    const call = {
      type: 'forget',
      site: '',
      application,
      id: prefix,
      isDryRun: true,
      origin,
    } as const;
    const own = this.#sourcesFor(call).filter(({ name }) => name !== UP);
    const { problems, replies } = await askAll(own, call, signal);
    const ids = replies.flatMap(({ reply }) => reply.ids);
    const [id, other] = new Set(ids.filter((one) => one.startsWith(prefix)));
    if (other) throw new CodedError('conflict', `several snapshots start with ${prefix}`);
    if (!id) {
      const details = problems.map((message) => ({ field: '', message }));
      throw new CodedError(
        'not_found',
        `a copy of ${prefix} in this orchestrator's store or on its nodes`,
        details,
      );
    }
    // A thief can upload a copy under the id of another site's snapshot.
    const origins = [...new Set(replies.flatMap(({ reply }) => reply.origins))].sort();
    if (origins.length > 1)
      throw new CodedError(
        'conflict',
        `several sites have a copy of ${prefix}: ${listNames(origins.map((one) => one || '""'))}; choose one with --on`,
      );
    await audit(id);
    for (const { reply, source } of replies)
      if (reply.ids.includes(id)) await source.send({ ...call, id, isDryRun: false }, signal);
    return { id, problems };
  }

  async #deliver(
    call: CopyCall<'commit' | 'write' | 'check'>,
    signal: AbortSignal,
    child?: string,
  ): Promise<CopyReply> {
    const { hasDeclaredStore, keyOf, stores } = this.#components;
    const parent = this.#components.parent();
    // An orchestrator's own backup must be readable without that orchestrator.
    const isOwnArchive = call.application === ARCHIVES && call.site === '';
    if (call.to === 'store' && parent && (isOwnArchive || !hasDeclaredStore())) {
      const reply = await parent(call, signal);
      if (reply.type === 'commit' || reply.type === 'check') reply.depth = (reply.depth ?? 0) + 1;
      return reply;
    }
    const send = call.to === 'peer' ? this.#peerFor(call.application, child) : stores()[0].send;
    if (call.type !== 'commit') return send(call, signal);
    if (!isCopyOf(call.application, call.copy))
      throw new CodedError('invalid_request', 'the copy does not match its snapshot');
    const copy = call.copy.snapshot ? await sealPassword(keyOf(call.site), call.copy) : call.copy;
    return send({ ...call, copy }, signal);
  }

  #peerFor(application: string, sender: string | undefined): SendCopyCall {
    const { callPeer, isOnline } = this.#components;
    const others = this.#rankNodes(application).filter((node) => node !== sender);
    if (others.length === 0) throw new CodedError('no_backup_peer');
    const peer = others.find(isOnline);
    if (peer === undefined)
      throw new CodedError('unreachable', 'the other nodes of the site are offline');
    return (call, signal) =>
      callPeer(peer)(call, signal).catch((error: unknown) => {
        // This code would make the sender believe that its own repository is damaged.
        if (!(error instanceof CodedError && error.code === 'snapshot_damaged')) throw error;
        throw new CodedError('backup_store_refused', `node ${peer}`, [], error);
      });
  }

  /** Rendezvous hashing, so that the choice needs no state and rarely changes with the members. */
  #rankNodes(application: string): string[] {
    return this.#components
      .nodes()
      .map((node) => ({ node, rank: hashOf(`${application} ${node}`) }))
      .sort((a, b) => (a.rank < b.rank ? -1 : 1))
      .slice(0, copyLimits.backupPeers)
      .map(({ node }) => node);
  }

  /** The places that may have copies for a request, the nearest first. */
  #sourcesFor(call: CopyCall): CopySource[] {
    const { callPeer, stores } = this.#components;
    const parent = this.#components.parent();
    const seesOwnSite = call.site === '' || ('scope' in call && call.scope === '');
    const application = seesOwnSite ? translateApplication(call.application, call.site, '') : null;
    const nodes =
      application === null || application === ARCHIVES ? [] : this.#rankNodes(application);
    return [
      ...nodes.map((node) => ({ name: PEER_SOURCE + node, node, send: callPeer(node) })),
      ...stores(),
      ...(parent ? [{ name: UP, send: parent }] : []),
    ];
  }

  async #list(call: CopyCall<'list'>, signal: AbortSignal): Promise<CopyReply> {
    const { problems, replies } = await askAll(this.#sourcesFor(call), call, signal);
    const merged = new Map<string, ListedSnapshot>();
    // Stores come first, so that a peer can neither change nor displace their entries.
    for (const { reply, source } of replies.toReversed()) {
      problems.push(...reply.problems.slice(0, limits.errorDetails));
      for (const item of reply.items) {
        if (source.node && item.application !== call.application) continue;
        const site = source.node ? '' : item.site;
        const known = merged.get(`${site} ${item.id}`);
        const locations = new Set(known?.locations).add(source.node ? 'peer' : 'store');
        merged.set(`${site} ${item.id}`, {
          ...(known ?? item),
          site,
          locations: [...locations].sort(),
        });
      }
    }
    const items = [...merged.values()].slice(0, backupLimits.listedSnapshots);
    if (items.length < merged.size)
      problems.push(`${merged.size - items.length} copies are not listed`);
    return {
      type: 'list',
      items,
      archives: replies.flatMap(({ reply }) => reply.archives),
      problems,
    };
  }

  async #open(call: CopyCall<'open'>, signal: AbortSignal): Promise<CopyReply> {
    let failure: CodedError | undefined;
    for (const source of this.#sourcesFor(call)) {
      if (
        call.skip.includes(source.name) ||
        (source.node && !this.#components.isOnline(source.node))
      )
        continue;
      try {
        return await this.#openAt(source, call, signal);
      } catch (error) {
        if (!(error instanceof CodedError)) throw error;
        if (error.code !== 'not_found') failure = error;
      }
    }
    throw failure ?? new CodedError('not_found', `a copy of ${call.id.slice(0, 8)}`);
  }

  async #openAt(
    { name, node, send }: CopySource,
    call: CopyCall<'open'>,
    signal: AbortSignal,
  ): Promise<CopyReply> {
    const skip = call.skip.filter((one) => one.startsWith(UP)).map((one) => one.slice(UP.length));
    const reply = expectReply('open', await send({ ...call, skip }, signal));
    if (name === UP) return { ...reply, source: UP + reply.source };
    // A peer must not choose the key, or the application whose password is decrypted.
    const origin = node ? '' : reply.origin;
    if (
      reply.copy.id !== call.id ||
      !isCopyOf(translateApplication(call.application, call.site, origin), reply.copy)
    )
      throw new CodedError('snapshot_damaged', `its record in ${name} describes another snapshot`);
    const copy = reply.copy.snapshot
      ? await openPassword(this.#components.keyOf(origin), reply.copy)
      : reply.copy;
    return { type: 'open', copy, source: name, origin, isForeign: origin !== call.site };
  }
}

function isCopyOf(application: string | null, { id, repository, snapshot }: CopyHeader): boolean {
  if (!snapshot) return application === ARCHIVES && id === hashOf(repository);
  return (
    snapshot.application === application && snapshot.id === id && snapshot.repository === repository
  );
}

async function askAll<Type extends 'list' | 'forget'>(
  sources: readonly CopySource[],
  call: CopyCall & { readonly type: Type },
  signal: AbortSignal,
) {
  const problems: string[] = [];
  const ask = async (source: CopySource) => {
    try {
      return [{ source, reply: expectReply<Type>(call.type, await source.send(call, signal)) }];
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      problems.push(`${source.node ? source.name : 'backup store'}: ${error.message}`);
      return [];
    }
  };
  return { replies: (await Promise.all(sources.map(ask))).flat(), problems };
}
