/**
 * The child's side of a session with its parent, for nodes and clusters. It decides what the child
 * sends, and combines the parent's messages into updates of the desired state. The protocol is in
 * core/model/messages/messages.ts.
 *
 * Invariants:
 *  - child-session/hello-first: The child sends only its hello until the parent has answered it.
 *    Reports contain changes, and a parent without the hello has nothing to apply them to.
 *  - child-session/complete-reports: The hello and all reports after it together give the present
 *    state of the child.
 *  - child-session/update-matches-version: An update applies only to the version for which it was
 *    made. Otherwise the session is broken and the child opens the link again.
 *  - child-session/steady-heartbeats: Reports of changes do not delay the next heartbeat. If they
 *    did, a change that concerns all children would make them send their heartbeats at the same
 *    moment from then on.
 *  - child-session/bounded-messages: No message is too large for the link. A hello continues in
 *    reports, each when the parent asks for it. If changes need several reports, only the last one
 *    has the new version. Otherwise the parent would take outdated reports for reports about that
 *    version (reports/ignore-stale).
 *  - child-session/reset-version: Once a whole desired state arrives, the child reports version 0
 *    until that state is in effect. Its old version may come from a log that the parent has lost.
 */

import { type FeatureStatus, MESSAGE_FEATURES } from '../../features/messages.ts';
import { limits } from '../base/limits/limits.ts';
import {
  type FeatureFields,
  type FieldReporter,
  hasFeatureOrders,
} from '../model/messages/feature-fields.ts';
import { HEARTBEAT_MS } from '../model/messages/heartbeat.ts';
import { jsonSizeOf } from '../model/messages/json-size.ts';
import type {
  DesiredMessage,
  Hello,
  InstanceReport,
  Report,
  SentAssignment,
} from '../model/messages/messages.ts';
import type { ContentsReport } from '../model/messages/node-contents.ts';
import type { NodeUse } from '../model/messages/node-use.ts';
import type { PortFailure } from '../model/messages/publication.ts';
import type { ChildReadings } from '../model/messages/readings.ts';
import { isSameExceptLoad, type Summary } from '../model/messages/summary.ts';
import type { VolumeReport } from '../model/messages/volume-ids.ts';
import { PROTOCOL_VERSION } from '../model/protocol-version.ts';
import type { PublishedAddress } from '../model/spec/publish.ts';
import { ReadingBatch } from './reading-batch.ts';

/**
 * The observed state of a child. The report of an instance keeps its object identity until the
 * instance changes.
 */
export interface ChildStatus {
  readonly epoch: string;
  readonly version: number;
  readonly summary: Summary;
  readonly instances: ReadonlyMap<string, InstanceReport>;
  /**
   * Changes whenever `instances` does. If undefined, the instances have to be compared each time.
   */
  readonly instancesRevision?: number | undefined;
  readonly features?: FeatureStatus | undefined;
  /**
   * The configs and secrets that nodes have as files. The array keeps its identity until something
   * changes. A change waits for the next heartbeat only if that is due within a second.
   */
  readonly contents?: readonly ContentsReport[] | undefined;
  /** The published ports that could not be opened. Reported like `contents`. */
  readonly published?: readonly PortFailure[] | undefined;
  /** Where published ports are open. Reported like `contents`. */
  readonly publishedAt?: readonly PublishedAddress[] | undefined;
  /** The child's volumes. Reported like `contents`. */
  readonly volumes?: readonly VolumeReport[] | undefined;
  /** The last reading of a node. A new one is sent with the next heartbeat. */
  readonly use?: NodeUse | undefined;
  /** The child's latest usage readings. New ones are sent with the next heartbeat. */
  readonly readings?: ChildReadings | undefined;
}

/** One change of the child's desired state. */
export interface DesiredUpdate<Assigned = SentAssignment> {
  readonly epoch: string;
  readonly version: number;
  /** Whether `set` is the whole desired state: all other assignments are removed. */
  readonly all: boolean;
  readonly set: readonly Assigned[];
  readonly unset: readonly string[];
  /** The instances in `unset` that may have clients. */
  readonly withdrawn?: readonly string[] | undefined;
  /** The instances in `withdrawn` that are stopped because they have no users. */
  readonly unused?: readonly string[] | undefined;
  readonly traces?: DesiredMessage['traces'];
}

/**
 * The result of a message from the parent. `nothing` means that the message completes no update.
 */
export type ReceiveResult =
  | { readonly kind: 'desired'; readonly update: DesiredUpdate }
  | { readonly kind: 'nothing' }
  | { readonly kind: 'broken'; readonly reason: string };

export class UplinkSession {
  readonly #kind: 'node' | 'cluster';
  readonly #software: string;
  readonly #protocol: number;
  /** The id of the session, or null while there is no link. */
  #session: string | null = null;
  /** Whether the parent has answered the hello. */
  #isAnswered = false;
  /** Whether the last part of the desired state has announced another one. */
  #expectsMore = false;
  #sequence = 0;
  #sentVersion = 0;
  #sentSummary: Summary | null = null;
  #sentReports = new Map<string, InstanceReport>();
  /**
   * The `instancesRevision` that `#sentReports` reflects. Undefined if the sent reports may differ
   * from the instances.
   */
  #sentRevision: number | undefined;
  /** The instances of the hello that have not been sent yet. */
  #restOfHello: InstanceReport[] = [];
  #isNextPartDue = false;
  #reporters: readonly FieldReporter[] = [];
  #sentContents: readonly ContentsReport[] | undefined;
  #sentPublished: readonly PortFailure[] | undefined;
  #sentPublishedAt: readonly PublishedAddress[] | undefined;
  #sentVolumes: readonly VolumeReport[] | undefined;
  #readings = new ReadingBatch();
  #lastHeartbeatMs = 0;
  /** The first parts of a change or a whole desired state that has not arrived completely. */
  #partial: DesiredUpdate | null = null;
  /** The version to which `#partial` applies, unless it is a whole desired state. */
  #partialFrom = 0;
  /** The version to which the next message must apply (child-session/update-matches-version). */
  #desiredVersion = 0;
  /**
   * The epochs received since the last whole desired state, while that state is not in effect yet
   * (child-session/reset-version).
   */
  #awaitedEpochs: Set<string> | null = null;
  /** The heartbeat interval, which the parent sets. */
  #heartbeatMs = HEARTBEAT_MS;
  /** Whether the next report has to confirm a new interval. */
  #hasNewInterval = false;

  constructor(kind: 'node' | 'cluster', software: string, protocol = PROTOCOL_VERSION) {
    this.#kind = kind;
    this.#software = software;
    this.#protocol = protocol;
  }

  get open(): boolean {
    return this.#session !== null;
  }

  /** Whether the parent has responded, and has sent nothing beyond this version. */
  isUpToDate(version: number): boolean {
    return this.#isAnswered && !this.#expectsMore && this.#desiredVersion === version;
  }

  isCurrent({ session }: Pick<DesiredMessage, 'session'>): boolean {
    return session === this.#session;
  }

  linkOpened(session: string, status: ChildStatus, nowMs: number): Hello {
    this.#session = session;
    this.#isAnswered = false;
    this.#hasNewInterval = false;
    this.#sequence = 0;
    this.#awaitedEpochs = null;
    if (!this.#canResume(status)) this.#partial = null;
    const partial = this.#partial;
    this.#desiredVersion = status.version;
    this.#readings = new ReadingBatch();
    this.#lastHeartbeatMs = nowMs;
    this.#noteSent(status);
    this.#sentVersion = status.version;
    this.#sentReports = new Map(status.instances);
    this.#sentRevision = status.instancesRevision;
    this.#isNextPartDue = false;
    const hello: Hello = {
      type: 'hello',
      protocol: this.#protocol,
      session,
      kind: this.#kind,
      software: this.#software,
      epoch: status.epoch,
      version: status.version,
      summary: status.summary,
      instances: [],
      ...(partial && { received: { epoch: partial.epoch, version: partial.version } }),
      ...(status.contents ? { contents: [...status.contents] } : {}),
      ...(status.published ? { published: [...status.published] } : {}),
      ...(status.publishedAt ? { publishedAt: [...status.publishedAt] } : {}),
      ...(status.volumes?.length ? { volumes: [...status.volumes] } : {}),
    };
    this.#reporters = MESSAGE_FEATURES.map((feature) => feature.createReporter());
    for (const reporter of this.#reporters)
      Object.assign(hello, reporter.hello(status.features ?? {}));
    this.#restOfHello = [...status.instances.values()];
    hello.instances = takePart(this.#restOfHello, limits.reportPartBytes);
    if (this.#restOfHello.length > 0) hello.more = true;
    return hello;
  }

  linkClosed(): void {
    this.#session = null;
  }

  desiredReceived(message: DesiredMessage): ReceiveResult {
    if (message.session !== this.#session) return { kind: 'nothing' };
    if (message.inventoryFrom !== undefined) return { kind: 'nothing' };
    if (message.nextPart) {
      this.#isNextPartDue = this.#restOfHello.length > 0;
      return { kind: 'nothing' };
    }
    // The interval in the first response needs no confirmation, because no heartbeat was sent
    // before it.
    this.#hasNewInterval ||= this.#isAnswered && message.heartbeatMs !== this.#heartbeatMs;
    this.#heartbeatMs = message.heartbeatMs;
    // A message with any of these fields carries no assignments, so it must not be mistaken for an
    // empty desired state.
    const { access, contents, handover, isTimingOnly, published } = message;
    if (access || contents || handover || published || isTimingOnly || hasFeatureOrders(message))
      return { kind: 'nothing' };
    if (!this.#isAnswered) this.#resumeAt(message.from);
    this.#isAnswered = true;
    const { epoch, from, to, set, unset, withdrawn, unused, traces, more } = message;
    this.#expectsMore = more;
    if (from === 0) {
      this.#partial = null;
      this.#awaitedEpochs ??= new Set();
    } else if (from !== this.#desiredVersion)
      return {
        kind: 'broken',
        reason: `desired state skips from version ${this.#desiredVersion} to ${from}`,
      };
    this.#desiredVersion = to;
    this.#awaitedEpochs?.add(epoch);
    if (from === to && from > 0 && !this.#partial) return { kind: 'nothing' };
    if (!this.#partial) this.#partialFrom = from;
    const part =
      from === 0
        ? { epoch, version: to, all: true, set, unset: [], traces }
        : { epoch, version: to, all: false, set, unset, withdrawn, unused, traces };
    const update = this.#partial ? mergeUpdates(this.#partial, part) : part;
    this.#partial = more ? update : null;
    return more ? { kind: 'nothing' } : { kind: 'desired', update };
  }

  /** Keeps the parts from the last session only if the parent continues after them. */
  #resumeAt(from: number): void {
    if (this.#partial?.version !== from) {
      this.#partial = null;
      return;
    }
    this.#desiredVersion = from;
    if (this.#partial.all) this.#awaitedEpochs = new Set();
  }

  /** A node is sent changes in parts that it applies one by one, so only a cluster resumes. */
  #canResume({ version }: ChildStatus): boolean {
    const partial = this.#partial;
    if (this.#kind !== 'cluster' || !partial || [0, version].includes(partial.version))
      return false;
    return partial.all || this.#partialFrom === version;
  }

  #nextPartOfHello(session: string): Report {
    this.#isNextPartDue = false;
    this.#sequence += 1;
    const changed = takePart(this.#restOfHello, limits.reportPartBytes);
    return {
      type: 'report',
      session,
      sequence: this.#sequence,
      version: this.#sentVersion,
      changed,
      gone: [],
      ...(this.#restOfHello.length > 0 ? { more: true } : {}),
    };
  }

  /** Returns the changes that fit into one report, and marks them as sent. */
  #takeChanges({ instances, instancesRevision }: ChildStatus) {
    if (instancesRevision !== undefined && instancesRevision === this.#sentRevision)
      return { changed: [], gone: [], isAll: true };
    const unsent: InstanceReport[] = [];
    for (const report of instances.values())
      if (this.#sentReports.get(report.id) !== report) unsent.push(report);
    const changed = takePart(unsent, limits.reportPartBytes);
    for (const report of changed) this.#sentReports.set(report.id, report);
    const ended = [...this.#sentReports.keys()].filter((id) => !instances.has(id));
    const gone = takePart(ended, limits.reportPartBytes);
    for (const id of gone) this.#sentReports.delete(id);
    const isAll = unsent.length === 0 && ended.length === 0;
    this.#sentRevision = isAll ? instancesRevision : undefined;
    return { changed, gone, isAll };
  }

  /** Returns null if no feature has anything to report. */
  #takeFeatureChanges({ features }: ChildStatus): FeatureFields<'report'> | null {
    if (!features) return null;
    let fields: FeatureFields<'report'> | null = null;
    for (const reporter of this.#reporters) {
      const changes = reporter.takeChanges(features);
      if (changes) fields = Object.assign(fields ?? {}, changes);
    }
    return fields;
  }

  /** The report to send now, or null if none is due. A report without changes is a heartbeat. */
  report(status: ChildStatus, nowMs: number): Report | null {
    if (this.#session === null) return null;
    if (!this.#isAnswered) return this.#isNextPartDue ? this.#nextPartOfHello(this.#session) : null;
    this.#readings.add(status.use, status.readings, nowMs);
    if (this.#awaitedEpochs?.has(status.epoch)) this.#awaitedEpochs = null;
    if (this.#awaitedEpochs) this.#sentVersion = 0;
    const version = this.#awaitedEpochs ? 0 : status.version;
    const { changed, gone, isAll } = this.#takeChanges(status);
    const fields = this.#takeFeatureChanges(status);
    const hasChanges =
      changed.length > 0 || gone.length > 0 || fields !== null || version !== this.#sentVersion;
    // A change of the load alone waits for the next heartbeat.
    const hasNewCapacity =
      this.#sentSummary !== null && !isSameExceptLoad(this.#sentSummary, status.summary);
    // Also send a heartbeat if the clock was set back. Otherwise the child would stay silent until
    // the clock caught up.
    const isHeartbeatDue =
      nowMs - this.#lastHeartbeatMs >= this.#heartbeatMs || nowMs < this.#lastHeartbeatMs;
    const hasNewContents = status.contents !== this.#sentContents;
    const hasNewPublished = status.published !== this.#sentPublished;
    const hasNewPublishedAt = status.publishedAt !== this.#sentPublishedAt;
    const hasNewVolumes = status.volumes !== this.#sentVolumes;
    const hasNewList = hasNewContents || hasNewPublished || hasNewPublishedAt || hasNewVolumes;
    const isListDue = hasNewList && this.#heartbeatMs > HEARTBEAT_MS;
    if (!hasChanges && !hasNewCapacity && !isListDue && !isHeartbeatDue) return null;
    if (isHeartbeatDue) this.#lastHeartbeatMs = nowMs; // child-session/steady-heartbeats
    const hasNewSummary = status.summary !== this.#sentSummary;
    this.#sequence += 1;
    this.#noteSent(status);
    if (isAll) this.#sentVersion = version; // child-session/bounded-messages
    const report: Report = {
      type: 'report',
      session: this.#session,
      sequence: this.#sequence,
      version: this.#sentVersion,
      changed,
      gone,
    };
    if (fields) Object.assign(report, fields);
    if (hasNewCapacity) report.summary = status.summary;
    else if (hasNewSummary) report.load = status.summary.load;
    if (this.#hasNewInterval) report.heartbeatMs = this.#heartbeatMs;
    this.#hasNewInterval = false;
    if (hasNewContents) report.contents = [...(status.contents ?? [])];
    if (hasNewPublished) report.published = [...(status.published ?? [])];
    if (hasNewPublishedAt) report.publishedAt = [...(status.publishedAt ?? [])];
    if (hasNewVolumes) report.volumes = [...(status.volumes ?? [])];
    this.#readings.moveTo(report, this.#heartbeatMs, nowMs);
    return report;
  }

  /** When the next heartbeat is due if nothing changes before. */
  nextHeartbeatMs(): number {
    return this.#session === null || !this.#isAnswered
      ? Number.POSITIVE_INFINITY
      : this.#lastHeartbeatMs + this.#heartbeatMs; // child-session/hello-first
  }

  #noteSent(status: ChildStatus): void {
    this.#sentSummary = status.summary;
    this.#sentContents = status.contents;
    this.#sentPublished = status.published;
    this.#sentPublishedAt = status.publishedAt;
    this.#sentVolumes = status.volumes;
  }
}

/** Removes and returns the first items that fit into `roomBytes`, at least one. */
function takePart<Item>(items: Item[], roomBytes: number): Item[] {
  let count = 0;
  let bytes = 0;
  for (const item of items) {
    bytes += jsonSizeOf(item) + 1;
    if (count > 0 && bytes > roomBytes) break;
    count += 1;
  }
  return items.splice(0, count);
}

/** After a broken link, `next` may change an instance of `first` again. */
function mergeUpdates(first: DesiredUpdate, next: DesiredUpdate): DesiredUpdate {
  const changed = new Set([...next.set.map(({ id }) => id), ...next.unset]);
  const merge = (earlier: readonly string[] = [], later: readonly string[] = []) => [
    ...earlier.filter((id) => !changed.has(id)),
    ...later,
  ];
  const { epoch, version } = next;
  const set = [...first.set.filter(({ id }) => !changed.has(id)), ...next.set];
  const traces = (first.traces ?? next.traces) && { ...first.traces, ...next.traces };
  if (first.all) return { epoch, version, all: true, set, unset: [], traces };
  return {
    ...next,
    set,
    unset: merge(first.unset, next.unset),
    withdrawn: merge(first.withdrawn, next.withdrawn),
    unused: merge(first.unused, next.unused),
    traces,
  };
}
