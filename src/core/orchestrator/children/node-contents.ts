/**
 * Configs and secrets that nodes get as files (docs/how-to/settings.md). Each child gets the ones
 * that match its confirmed labels: a node for itself, a cluster for its nodes. A child lists what
 * it has in its hello, so after reconnecting it gets only what has changed.
 *
 * A node that moves from its home into a formed cluster keeps the files that both want it to have,
 * so the cluster sends nothing until it has heard from the home.
 */

import { splitByLength } from '../../base/collections/batches.ts';
import { limits } from '../../base/limits/limits.ts';
import type { ConfigSpec } from '../../kinds/config/schema.ts';
import type { SealedSecretSpec } from '../../kinds/secret/schema.ts';
import { describePending } from '../../model/messages/label-claims.ts';
import type {
  ContentsOrders,
  ContentsProgress,
  ContentsReport,
  NodeContents,
} from '../../model/messages/node-contents.ts';
import { parseSelector, type Selector } from '../../model/selector.ts';
import { withClusterValues } from '../../model/spec/templates.ts';
import type { OrchestratorContext } from '../context.ts';
import { claimOn, managedClusterOf } from '../state/queries.ts';
import type { ChildState, ResourceRecord } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';
import type { ViewContext } from '../views/views.ts';
import { isConfirmedFor, type LabelledChild, maySelect } from './child-labels.ts';
import { confirmedLabelsOf, pendingLabelsOf } from './confirmed-labels.ts';
import { withoutChanges } from './desired.ts';
import { summaryOf } from './node-labels.ts';
import type { ObservedChild } from './observed-child.ts';

export class NodeContentsSender {
  readonly #context: OrchestratorContext;
  /** All contents by id. The parent's contents override local ones with the same name. */
  #all: ReadonlyMap<string, NodeContents> = new Map();
  #isOutdated = true;
  /** Children whose labels may have changed. */
  readonly #due = new Set<string>();

  constructor(context: OrchestratorContext) {
    this.#context = context;
    context.feed.subscribe({
      childChanged: (name) => this.#due.add(name),
      observationsReset: () => this.changed(),
    });
  }

  /** Called when a log entry has changed the configs or secrets. */
  changed(): void {
    this.#isOutdated = true;
    this.#context.feed.nodeContentsChanged();
  }

  /** Sends pending changes to the children that may need them. Called after each input. */
  sendDue(): void {
    this.#refresh();
    for (const name of this.#due) this.send(name);
    this.#due.clear();
  }

  /** Sends the child what has changed since it connected or was last updated. */
  send(name: string): void {
    this.#refresh();
    const { observations, state } = this.#context;
    const member = state.children.get(name);
    const link = observations.children.get(name);
    if (!member || !link || (this.#all.size === 0 && link.sentContents.size === 0)) return;
    // In a formed cluster, wait for the parent's first response, so that nodes do not delete files
    // that they still need.
    if (managedClusterOf(state) !== null && state.upstream === null) return;
    const wanted = wantedContents(state, member, link, this.#all);
    const unset = [...link.sentContents.keys()].filter((id) => !wanted.has(id));
    const child = labelledChild(state, member, link);
    const set = [...wanted.values()]
      .filter(({ digest, id }) => link.sentContents.get(id) !== digest)
      .filter((one) => child && isConfirmedFor(selectorOf(one), child));
    const sent = set.map((one) => this.#forChild(one, member));
    this.#sendAll(name, link, { set: sent, unset });
  }

  /** An upper bound of what `send` would send to the child now. */
  sumUnsentBytes({ sentContents }: ObservedChild): number {
    this.#refresh();
    let bytes = 0;
    for (const one of this.#all.values())
      if (sentContents.get(one.id) !== one.digest) bytes += sizeOfContents(one);
    return bytes;
  }

  /** Tells a removed child to delete all the configs and secrets that it was sent. */
  withdraw(name: string, link: ObservedChild): void {
    this.#sendAll(name, link, { set: [], unset: [...link.sentContents.keys()] });
  }

  #sendAll(child: string, link: ObservedChild, orders: ContentsOrders): void {
    const { sentContents: sent, session, via } = link;
    if (session === null || via !== null) return;
    for (const id of orders.unset) sent.delete(id);
    for (const { digest, id } of orders.set) sent.set(id, digest);
    const message = withoutChanges(this.#context.state, link, session);
    for (const contents of inBatches(orders))
      this.#context.emit({ type: 'sendToChild', child, message: { ...message, contents } });
  }

  /**
   * Handles a child's report of which configs and secrets its nodes have, by marking their views as
   * changed.
   */
  reported(reports: readonly ContentsReport[]): void {
    this.#context.feed.nodeContentsChanged();
    const { parentContents } = this.#context.state;
    for (const { id: name } of reports)
      if (this.#all.has(name) && !parentContents.has(name))
        this.#context.emit({ type: 'changed', kind: 'resource', name });
  }

  #refresh(): void {
    if (!this.#isOutdated) return;
    this.#isOutdated = false;
    const { observations, state } = this.#context;
    this.#all = allContents(state);
    for (const name of observations.children.keys()) this.#due.add(name);
  }

  #forChild(contents: NodeContents, { record }: ChildState): NodeContents {
    if (record.kind === 'cluster') return contents;
    const { placeValues } = this.#context;
    const { env: data } = withClusterValues({ env: contents.data, files: [] }, placeValues);
    return { ...contents, data };
  }
}

function allContents(state: OrchestratorState): ReadonlyMap<string, NodeContents> {
  const own = ['Config', 'Secret'].flatMap((kind) => state.resourcesOf(kind));
  const all = own.flatMap((record) => contentsForNodes(state, record) ?? []);
  return new Map([...all.map((one) => [one.id, one] as const), ...state.parentContents]);
}

/**
 * The configs and secrets that the child should have or may keep, by id. Only the child's own word
 * shows what it has, so that is no reason to send it anything.
 */
export function wantedContents(
  state: OrchestratorState,
  member: ChildState,
  link: Pick<ObservedChild, 'summary' | 'sentContents'>,
  all = allContents(state),
): ReadonlyMap<string, NodeContents> {
  const child = labelledChild(state, member, link);
  if (child === null) return new Map();
  const isWanted = (one: NodeContents) => {
    const [select, digest] = [selectorOf(one), link.sentContents.get(one.id)];
    if (maySelect(select, child)) return digest !== undefined || isConfirmedFor(select, child);
    // Keep what a cluster has already been sent, because its summary stops showing matching nodes
    // while they are offline.
    if (child.kind === 'node' || digest === undefined) return false;
    return digest === one.digest || !member.confirmedLabels || isConfirmedFor(select, child);
  };
  return new Map([...all].filter(([, one]) => isWanted(one)));
}

function sizeOfContents({ data, sealed = [] }: NodeContents): number {
  return [...Object.values(data), ...sealed].reduce((sum, text) => sum + text.length, 0);
}

/** Splits the orders into batches, because the size of a message is limited. */
function* inBatches({ set, unset }: ContentsOrders): Iterable<ContentsOrders> {
  if (unset.length > 0) yield { set: [], unset };
  for (const batch of splitByLength(set, limits.desiredBatchLength))
    yield { set: batch, unset: [] };
}

/** A cache keyed by the spec of the config or secret, which is a new object after each change. */
const knownContents = new WeakMap<object, NodeContents>();

/**
 * Converts a config or secret to the form in which it is sent to nodes. Returns null if nodes do
 * not get it as files.
 */
function contentsForNodes(
  { hash }: OrchestratorState,
  { kind, name, spec }: ResourceRecord,
): NodeContents | null {
  const declared = spec as ConfigSpec | SealedSecretSpec;
  if (declared.nodes === undefined) return null;
  const known = knownContents.get(declared);
  if (known) return known;
  const { select } = declared.nodes;
  const digest = hash(
    JSON.stringify([select, 'data' in declared ? declared.data : declared.digest]),
  );
  const id = `${kind}/${name}`;
  const contents =
    'data' in declared
      ? { id, select, digest, data: declared.data }
      : { id, select, digest, data: {}, sealed: [declared.text] };
  knownContents.set(declared, contents);
  return contents;
}

const selectors = new WeakMap<NodeContents, Selector>();

function selectorOf(contents: NodeContents): Selector {
  const known = selectors.get(contents);
  if (known) return known;
  // The selector was validated when the config was applied, but a newer parent may support more
  // syntax.
  const parsed = parseSelector(contents.select);
  const selector = parsed.ok ? parsed.value : NOTHING;
  selectors.set(contents, selector);
  return selector;
}

const NOTHING: Selector = [{ text: '', key: '', isMetBy: () => false, isMetWithout: false }];

/**
 * Returns the child in the form that selectors are matched against. Returns null if its labels are
 * unknown, because it has not connected since this orchestrator started.
 */
function labelledChild(
  state: OrchestratorState,
  member: ChildState,
  link: Pick<ObservedChild, 'summary'>,
): LabelledChild | null {
  const { kind, name } = member.record;
  const summary = summaryOf(member, link);
  const cluster = kind === 'cluster' ? name : state.name;
  return (
    summary && { name, kind, cluster, summary, confirmedLabels: confirmedLabelsOf(member, link) }
  );
}

/**
 * Returns how far a config or secret has been distributed, or undefined if nodes do not get it as
 * files.
 */
export function progressForNodes(
  record: ResourceRecord,
  context: Pick<ViewContext, 'observations' | 'state'>,
): ContentsProgress | undefined {
  const contents = contentsForNodes(context.state, record);
  return contents === null ? undefined : progressOf(context, contents);
}

/** Which nodes have the config or the secret, here and in clusters. */
export function progressOf(
  { observations, state }: Pick<ViewContext, 'observations' | 'state'>,
  contents: NodeContents,
): ContentsProgress {
  let ready = 0;
  let lacking = 0;
  const examples: ContentsProgress['examples'] = [];
  for (const [name, link] of observations.children) {
    const member = state.children.get(name);
    const child = member && labelledChild(state, member, link);
    // Skip a free node that has joined a formed cluster, because that cluster's report counts it.
    const claim = member?.record.isFree ? claimOn(state, name) : null;
    if (!member || !child || claim?.isMember || claim?.isFormerMember) continue;
    const report = link.contents.get(contents.id);
    if (report?.digest === contents.digest) {
      ready += report.ready;
      lacking += report.lacking;
      for (const { node, reason } of report.examples)
        examples.push({ node: node === '' ? name : `${name}/${node}`, reason });
    } else if (maySelect(selectorOf(contents), child)) {
      lacking += 1;
      const isPending = !isConfirmedFor(selectorOf(contents), child);
      const reason = isPending
        ? describePending(pendingLabelsOf(member, link).slice(0, 3), child)
        : '';
      examples.push({ node: name, reason: link.session === null ? 'is not connected' : reason });
    }
  }
  return { ready, lacking, examples: examples.slice(0, limits.lackingNodes) };
}
