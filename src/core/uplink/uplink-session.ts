/**
 * The child's side of a session with its parent, for nodes and clusters. It decides what the child
 * sends, and combines the parent's messages into updates of the desired state. The protocol is in
 * core/model/messages.ts.
 *
 * Invariants:
 *  C1. The child sends only a hello until the parent has answered it. Reports contain changes, and
 *      a parent without the hello has nothing to apply them to.
 *  C2. The hello and all reports after it together give the present state of the child.
 *  C3. An update applies only to the version for which it was made. Otherwise the session is broken
 *      and the child opens the link again.
 *  C4. Reports of changes do not delay the next heartbeat. If they did, a change that concerns all
 *      children would make them send their heartbeats at the same moment from then on.
 */

import { withFeatures } from '../model/features.ts';
import type { FormationReport } from '../model/formation.ts';
import type {
  DesiredMessage,
  Hello,
  InstanceReport,
  Report,
  SentAssignment,
} from '../model/messages.ts';
import { UPLINK_VERSION } from '../model/messages.ts';
import type { ContentsReport } from '../model/node-contents.ts';
import type { NodeUse } from '../model/node-use.ts';
import type { PortFailure, PublishedAddress } from '../model/publish.ts';
import type { ChildReadings } from '../model/readings.ts';
import { firstThatFit } from '../model/result-size.ts';
import type { Summary } from '../model/summary.ts';
import type { TaskReport } from '../model/task-messages.ts';

/** The observed state of a child. The report of an unchanged instance is the same object. */
export interface ChildStatus {
  readonly epoch: string;
  readonly version: number;
  readonly summary: Summary;
  readonly instances: ReadonlyMap<string, InstanceReport>;
  /** From a formed cluster. The same object while nothing has changed. */
  readonly formation?: FormationReport | undefined;
  /** Attempts that the parent has leased to the child. An unchanged report is the same object. */
  readonly tasks?: ReadonlyMap<string, TaskReport> | undefined;
  /**
   * What nodes have as files. The same object while nothing has changed. A change waits for the
   * next heartbeat.
   */
  readonly contents?: readonly ContentsReport[] | undefined;
  /** Published ports that could not be opened. As with `contents`. */
  readonly published?: readonly PortFailure[] | undefined;
  /** Where published ports are open. As with `contents`. */
  readonly publishedAt?: readonly PublishedAddress[] | undefined;
  /** Of a node: the last reading. A new one waits for the next heartbeat. */
  readonly use?: NodeUse | undefined;
  /** As with `use`. */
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
  /** Those of `unset` that may have clients. */
  readonly withdrawn?: readonly string[] | undefined;
  /** Those of `withdrawn` that end for lack of users. */
  readonly unused?: readonly string[] | undefined;
}

/** The result of a message from the parent. `nothing`: it completes no update. */
export type ReceiveResult =
  | { readonly kind: 'desired'; readonly update: DesiredUpdate }
  | { readonly kind: 'nothing' }
  | { readonly kind: 'broken'; readonly reason: string };

export class UplinkSession {
  readonly #kind: 'node' | 'cluster';
  readonly #software: string;
  /** null while there is no link. */
  #session: string | null = null;
  /** Whether the parent has answered the hello. */
  #isAnswered = false;
  #sequence = 0;
  #sentVersion = 0;
  #sentSummary: Summary | null = null;
  #sentReports = new Map<string, InstanceReport>();
  #sentFormation: FormationReport | undefined;
  #sentTasks: ReadonlySet<TaskReport> = new Set();
  #sentContents: readonly ContentsReport[] | undefined;
  #sentPublished: readonly PortFailure[] | undefined;
  #sentPublishedAt: readonly PublishedAddress[] | undefined;
  #sentUse: NodeUse | undefined;
  #sentReadings: ChildReadings | undefined;
  #lastHeartbeatMs = 0;
  /** The assignments so far of a whole desired state that comes in several messages. */
  #partialState: SentAssignment[] | null = null;
  /** The version to which the next message must apply (C3). */
  #desiredVersion = 0;
  /** The interval of the heartbeats, which the parent sets. */
  #heartbeatMs = 1_000;
  /** Whether the next report has to confirm a new interval. */
  #hasNewInterval = false;

  constructor(kind: 'node' | 'cluster', software: string) {
    this.#kind = kind;
    this.#software = withFeatures(software);
  }

  get open(): boolean {
    return this.#session !== null;
  }

  isCurrent({ session }: Pick<DesiredMessage, 'session'>): boolean {
    return session === this.#session;
  }

  linkOpened(session: string, status: ChildStatus, nowMs: number): Hello {
    this.#session = session;
    this.#isAnswered = false;
    this.#hasNewInterval = false;
    this.#sequence = 0;
    this.#partialState = null;
    this.#desiredVersion = status.version;
    this.#sentUse = this.#sentReadings = undefined;
    this.#lastHeartbeatMs = nowMs;
    this.#noteSent(status);
    return {
      type: 'hello',
      protocol: UPLINK_VERSION,
      session,
      kind: this.#kind,
      software: this.#software,
      epoch: status.epoch,
      version: status.version,
      summary: status.summary,
      instances: [...status.instances.values()],
      ...(status.formation ? { formation: status.formation } : {}),
      ...(status.contents ? { contents: [...status.contents] } : {}),
      ...(status.published ? { published: [...status.published] } : {}),
      ...(status.publishedAt ? { publishedAt: [...status.publishedAt] } : {}),
      ...(status.tasks && status.tasks.size > 0 ? { tasks: this.#allTasks(status.tasks) } : {}),
    };
  }

  linkClosed(): void {
    this.#session = null;
  }

  desiredReceived(message: DesiredMessage): ReceiveResult {
    if (message.session !== this.#session) return { kind: 'nothing' };
    // The first answer needs no confirmation, because no heartbeat was sent before it.
    this.#hasNewInterval ||= this.#isAnswered && message.heartbeatMs !== this.#heartbeatMs;
    this.#heartbeatMs = message.heartbeatMs;
    // It changes nothing else, and must not count as a whole state that is empty.
    if (message.tasks || message.contents || message.published || message.access)
      return { kind: 'nothing' };
    this.#isAnswered = true;
    const { epoch, from, to, set, unset, withdrawn, unused, more } = message;
    if (from === 0) this.#partialState = [];
    else if (from !== this.#desiredVersion)
      return {
        kind: 'broken',
        reason: `desired state skips from version ${this.#desiredVersion} to ${from}`,
      };
    this.#desiredVersion = to;
    if (this.#partialState) {
      this.#partialState.push(...set);
      if (more) return { kind: 'nothing' };
      const wholeState = this.#partialState;
      this.#partialState = null;
      const update = { epoch, version: to, all: true, set: wholeState, unset: [] };
      return { kind: 'desired', update };
    }
    if (from === to) return { kind: 'nothing' };
    const update = { epoch, version: to, all: false, set, unset, withdrawn, unused };
    return { kind: 'desired', update };
  }

  /** The report to send now, with all changes. It is empty as a heartbeat. null: send nothing. */
  report(status: ChildStatus, nowMs: number): Report | null {
    if (this.#session === null || !this.#isAnswered) return null;
    const changed: InstanceReport[] = [];
    for (const report of status.instances.values())
      if (this.#sentReports.get(report.id) !== report) changed.push(report);
    const gone = [...this.#sentReports.keys()].filter((id) => !status.instances.has(id));
    const formation = status.formation === this.#sentFormation ? undefined : status.formation;
    const tasks = this.#newResults(status.tasks);
    const hasChanges =
      tasks.length > 0 ||
      changed.length > 0 ||
      gone.length > 0 ||
      formation !== undefined ||
      status.version !== this.#sentVersion;
    // A change of the load alone waits for the next heartbeat.
    const hasNewCapacity =
      this.#sentSummary !== null && !isSameExceptLoad(this.#sentSummary, status.summary);
    // If the clock was set back, the child must not be silent until it catches up.
    const isHeartbeatDue =
      nowMs - this.#lastHeartbeatMs >= this.#heartbeatMs || nowMs < this.#lastHeartbeatMs;
    if (!hasChanges && !hasNewCapacity && !isHeartbeatDue) return null;
    if (isHeartbeatDue) this.#lastHeartbeatMs = nowMs; // C4
    const hasNewSummary = status.summary !== this.#sentSummary;
    const hasNewContents = status.contents !== this.#sentContents;
    const hasNewPublished = status.published !== this.#sentPublished;
    const hasNewPublishedAt = status.publishedAt !== this.#sentPublishedAt;
    this.#sequence += 1;
    this.#noteSent(status);
    const report: Report = {
      type: 'report',
      session: this.#session,
      sequence: this.#sequence,
      version: status.version,
      changed,
      gone,
    };
    if (tasks.length > 0) report.tasks = tasks;
    if (hasNewSummary) report.summary = status.summary;
    if (this.#hasNewInterval) report.heartbeatMs = this.#heartbeatMs;
    this.#hasNewInterval = false;
    if (formation) report.formation = formation;
    if (hasNewContents) report.contents = [...(status.contents ?? [])];
    if (hasNewPublished) report.published = [...(status.published ?? [])];
    if (hasNewPublishedAt) report.publishedAt = [...(status.publishedAt ?? [])];
    this.#addMeasurements(report, status);
    return report;
  }

  #addMeasurements(report: Report, { readings, use }: ChildStatus): void {
    if (use && use !== this.#sentUse) report.use = this.#sentUse = use;
    if (readings && readings !== this.#sentReadings)
      report.readings = this.#sentReadings = readings;
  }

  /** When the next heartbeat is due if nothing changes before. */
  nextHeartbeatMs(): number {
    return this.#session === null || !this.#isAnswered
      ? Number.POSITIVE_INFINITY
      : this.#lastHeartbeatMs + this.#heartbeatMs; // C1
  }

  /** All attempts. Results that do not fit into the hello follow with the next reports. */
  #allTasks(tasks: ReadonlyMap<string, TaskReport>): TaskReport[] {
    this.#sentTasks = new Set();
    const sent = new Set(this.#newResults(tasks));
    return [...tasks.values()].map((task) => (sent.has(task) ? task : { id: task.id }));
  }

  #newResults(tasks: ChildStatus['tasks']): TaskReport[] {
    if (!tasks || tasks.size === 0) return [];
    const ended = [...tasks.values()].filter(({ outcome }) => outcome !== undefined);
    const unsent = ended.filter((report) => !this.#sentTasks.has(report));
    const next = firstThatFit(unsent, (report) => report);
    this.#sentTasks = new Set([...ended.filter((report) => this.#sentTasks.has(report)), ...next]);
    return next;
  }

  #noteSent(status: ChildStatus): void {
    this.#sentVersion = status.version;
    this.#sentSummary = status.summary;
    this.#sentFormation = status.formation;
    this.#sentContents = status.contents;
    this.#sentPublished = status.published;
    this.#sentPublishedAt = status.publishedAt;
    this.#sentReports = new Map(status.instances);
  }
}

/** Whether both are equal apart from the measured load. */
export function isSameExceptLoad(a: Summary, b: Summary): boolean {
  if (a === b) return true;
  return JSON.stringify({ ...a, load: 0 }) === JSON.stringify({ ...b, load: 0 });
}
