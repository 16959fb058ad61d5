/**
 * Finds the replicas that are no longer at their address in the log (ADR 0008). The log cannot be
 * corrected without a quorum, so the links use the found addresses until it is.
 */
import type { Replica, ReplicaId } from '../../core/raft/membership.ts';
import { RepeatedSearch, type RepeatedSearchComponents } from '../address-search.ts';

type Peer = Pick<Replica, 'id' | 'url'>;

export interface PeerSearchComponents
  extends Pick<RepeatedSearchComponents, 'clock' | 'onFailure'> {
  /** The other replicas, with their addresses in the log. */
  readonly peers: () => readonly Peer[];
  readonly isConnected: (id: ReplicaId) => boolean;
  readonly searchLans: () => Promise<readonly Peer[]>;
  /** Resolves to the replica that proves its identity at the URL, or to null. */
  readonly identify: (url: string) => Promise<ReplicaId | null>;
  /** `url` is null if the address in the log is the one to dial. */
  readonly onLocated: (peer: Peer, url: string | null) => void;
}

export class PeerSearch {
  readonly #components: PeerSearchComponents;
  readonly #search: RepeatedSearch;
  /**
   * The peers that have been disconnected since the last search began. One that has dialled in
   * meanwhile is still searched for, because requests to it need its address too.
   */
  readonly #lost = new Set<ReplicaId>();
  readonly #givenUrl: string | undefined;
  /** The replica at `#givenUrl`, once it is known. */
  #givenId: ReplicaId | null = null;

  /** `givenUrl` is where the operator says that one of the replicas is. */
  constructor(components: PeerSearchComponents, givenUrl: string | undefined) {
    this.#components = components;
    this.#givenUrl = givenUrl;
    this.#search = new RepeatedSearch({
      ...components,
      isNeeded: () => this.#lost.size > 0,
      search: () => this.#searchOnce(),
    });
  }

  /** Call this when the members or the connections have changed. */
  check(): void {
    const { peers, isConnected } = this.#components;
    for (const { id } of peers()) if (!isConnected(id)) this.#lost.add(id);
    this.#search.check();
  }

  stop(): void {
    this.#search.stop();
  }

  async #searchOnce(): Promise<void> {
    const { peers, searchLans } = this.#components;
    const lost = peers().filter(({ id }) => this.#lost.has(id));
    this.#lost.clear();
    this.check();
    const found = (await Promise.all([searchLans(), this.#findGiven(lost)])).flat();
    await Promise.all(lost.map((peer) => this.#locate(peer, found)));
  }

  async #findGiven(lost: readonly Peer[]): Promise<readonly Peer[]> {
    const url = this.#givenUrl;
    if (url === undefined) return [];
    if (this.#givenId === null || lost.some(({ id }) => id === this.#givenId))
      this.#givenId = await this.#components.identify(url);
    return this.#givenId === null ? [] : [{ id: this.#givenId, url }];
  }

  async #locate(peer: Peer, found: readonly Peer[]): Promise<void> {
    const { identify, isConnected, onLocated } = this.#components;
    const others = found.flatMap(({ id, url }) => (id === peer.id && url !== peer.url ? url : []));
    // The address in the log comes first, because the operator may have chosen it for a reason.
    const urls = others.length === 0 ? [] : [peer.url, ...others];
    const ids = await Promise.all(urls.map(identify));
    const url = urls[ids.indexOf(peer.id)];
    // A lost response must not take away the address that an open link is using.
    if (url === undefined && isConnected(peer.id)) return;
    onLocated(peer, url === undefined || url === peer.url ? null : url);
  }
}
