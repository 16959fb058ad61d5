/**
 * Sends users and role bindings to clusters, never to nodes. The hello of a cluster contains the
 * digest of its entries. If the digest differs, the cluster gets all entries. After the hello it
 * gets only changes.
 */
import type { AccessIndex } from '../../access/access-index.ts';
import { splitByLength } from '../../base/collections/batches.ts';
import { isEqual } from '../../base/equal.ts';
import { limits } from '../../base/limits/limits.ts';
import { type AccessEntry, type AccessOrders, idOfEntry } from '../../model/access.ts';
import { FIRST_PROTOCOL_VERSION } from '../../model/protocol-version.ts';
import { withoutChanges } from '../children/desired.ts';
import type { ObservedChild } from '../children/observed-child.ts';
import type { OrchestratorContext } from '../context.ts';
import type { OrchestratorState } from '../state/state.ts';
import { accessIndexOf } from './access-state.ts';

type Entries = readonly AccessEntry[];

export class AccessSender {
  readonly #context: OrchestratorContext;
  /** The entries that each connected cluster has, or has been sent. */
  readonly #sent = new WeakMap<ObservedChild, Entries>();
  #sentIndex: AccessIndex | null = null;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  helloReceived(child: string, link: ObservedChild, digest: string | undefined): void {
    const { state } = this.#context;
    this.#sent.delete(link);
    const isCluster = state.children.get(child)?.record.kind === 'cluster';
    if (!isCluster) return;
    const wanted = readableBy(link, accessIndexOf(state).entriesFor(child));
    this.#sent.set(link, wanted);
    if (digest !== digestOfEntries(state, wanted))
      this.#send(child, link, { all: true, set: [...wanted], unset: [] });
  }

  /**
   * Sends any changes to users and role bindings to the connected clusters. Called after each
   * input.
   */
  sendDue(): void {
    const { observations, state } = this.#context;
    const index = accessIndexOf(state);
    if (index === this.#sentIndex) return;
    this.#sentIndex = index;
    // Reuse the previous cluster's diff where possible, because most clusters get the same entries.
    let last: { sent: Entries; wanted: Entries; orders: AccessOrders } | null = null;
    for (const [child, link] of observations.children) {
      const sent = this.#sent.get(link);
      if (sent === undefined) continue;
      const wanted = readableBy(link, index.entriesFor(child));
      if (last === null || last.sent !== sent || last.wanted !== wanted)
        last = { sent, wanted, orders: changesBetween(sent, wanted) };
      this.#sent.set(link, wanted);
      if (last.orders.set.length + last.orders.unset.length > 0)
        this.#send(child, link, last.orders);
    }
  }

  /** Revokes the access of this orchestrator's users to a child that was removed. */
  withdraw(child: string, link: ObservedChild): void {
    if (this.#sent.get(link)?.length) this.#send(child, link, { all: true, set: [], unset: [] });
    this.#sent.delete(link);
  }

  #send(child: string, link: ObservedChild, { all, set, unset }: AccessOrders): void {
    if (link.session === null || link.via !== null) return;
    const message = withoutChanges(this.#context.state, link, link.session);
    const [first = [], ...others] = splitByLength(set, limits.desiredBatchLength);
    const batches = [
      { all, set: first, unset },
      ...others.map((batch) => ({ all: false, set: batch, unset: [] })),
    ];
    for (const access of batches)
      this.#context.emit({ type: 'sendToChild', child, message: { ...message, access } });
  }
}

/** A cluster of the first protocol version records no issuers, and would refuse their entries. */
export function readableBy({ protocol }: { readonly protocol: number }, entries: Entries): Entries {
  if (protocol > FIRST_PROTOCOL_VERSION) return entries;
  return entries.filter(({ type }) => type !== 'former');
}

const digests = new WeakMap<Entries, string>();

/**
 * Returns a digest of the entries, or undefined if there are none. Parent and cluster compute the
 * same digest, because parsing preserves the order of the fields.
 */
export function digestOfEntries({ hash }: OrchestratorState, entries: Entries): string | undefined {
  if (entries.length === 0) return undefined;
  const digest =
    digests.get(entries) ??
    hash(
      entries
        .map((entry) => JSON.stringify(entry))
        .sort()
        .join(),
    );
  digests.set(entries, digest);
  return digest;
}

function changesBetween(sent: Entries, wanted: Entries): AccessOrders {
  const before = new Map(sent.map((entry) => [idOfEntry(entry), entry]));
  const set = wanted.filter((entry) => !isEqual(before.get(idOfEntry(entry)), entry));
  for (const entry of wanted) before.delete(idOfEntry(entry));
  return { all: false, set, unset: [...before.keys()] };
}
