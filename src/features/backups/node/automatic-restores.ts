/** Carries out `backup.restoreIfMissing` at the orchestrator of the node that lacks its data. */
import { randomBytes } from 'node:crypto';
import { backOffMs } from '../../../core/base/back-off.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import type { ReplicaFeatureComponents } from '../../../server/orchestrator/replica-feature.ts';
import type { VolumeRelayComponents } from '../api/volume-relay.ts';
import { chooseBackup, listMissingData, type MissingData } from '../core/automatic-restore.ts';
import { LIST_SNAPSHOTS, READ_JOB, START_JOB } from '../core/node-calls.ts';

const CHECK_MS = 15_000;
/** A disk that is mounted late must not lose its place to an older snapshot. */
const MISSING_FOR_MS = { newSite: 30_000, knownNode: 600_000 };
/** Each attempt may download the snapshot over a metered link. */
const BACK_OFF_MS = [60_000, 6 * 3_600_000] as const;

type AutomaticRestoreComponents = Pick<ReplicaFeatureComponents, 'clock' | 'driver'> &
  VolumeRelayComponents;

interface RestoreAttempts {
  /** In monotonic time. Infinity during an attempt. */
  dueMs: number;
  count: number;
  lastMessage?: string;
}

export class AutomaticRestores {
  readonly #components: AutomaticRestoreComponents;
  readonly #stopped = new AbortController();
  #attempts = new Map<string, RestoreAttempts>();
  #cancelTimer = () => {};

  constructor(components: AutomaticRestoreComponents) {
    this.#components = components;
  }

  start(): void {
    this.#cancelTimer = this.#components.clock.startTimer(CHECK_MS, () => {
      this.start();
      this.#check();
    });
  }

  stop(): void {
    this.#cancelTimer();
    this.#stopped.abort();
  }

  #check(): void {
    const { clock, isOnline, state } = this.#components;
    const before = this.#attempts;
    this.#attempts = new Map();
    for (const missing of listMissingData(state()).filter(({ node }) => isOnline(node))) {
      const key = `${missing.layout.application} ${missing.node}`;
      const waitMs = MISSING_FOR_MS[missing.isNewSite ? 'newSite' : 'knownNode'];
      const attempts = before.get(key) ?? { dueMs: clock.elapsedMs() + waitMs, count: 0 };
      this.#attempts.set(key, attempts);
      if (attempts.dueMs <= clock.elapsedMs()) void this.#attempt(missing, attempts);
    }
  }

  async #attempt(missing: MissingData, attempts: RestoreAttempts): Promise<void> {
    const { clock, driver } = this.#components;
    attempts.dueMs = Infinity;
    const outcome = await this.#restore(missing).catch(
      (error: unknown) => `failed: ${error instanceof Error ? error.message : error}`,
    );
    attempts.dueMs = clock.elapsedMs() + backOffMs(attempts.count++, ...BACK_OFF_MS);
    const message = reportedReason(`the automatic restore on ${missing.node} ${outcome}`);
    if (this.#stopped.signal.aborted || message === attempts.lastMessage) return;
    attempts.lastMessage = message;
    driver.recordEvent({
      level: 'warning',
      subject: `volume/${missing.layout.application}`,
      message,
    });
  }

  /** Resolves with the end of the event's message. */
  async #restore(missing: MissingData): Promise<string> {
    const { callNode, catalog, clock, driver } = this.#components;
    const { signal } = this.#stopped;
    const { layout, node: child } = missing;
    const name = layout.application;
    const local = await callNode(child, LIST_SNAPSHOTS, { name }, { signal });
    const copies = await catalog.list(name, signal);
    const all = {
      items: [...local.items, ...copies.items],
      problems: [...local.problems, ...copies.problems],
    };
    const chosen = chooseBackup(missing, all, clock.nowMs());
    if (!chosen.ok) return `was skipped: ${chosen.error}`;
    const { id: snapshot, ...automatic } = chosen.value;
    const action = { type: 'restore', snapshot } as const;
    const outcome = await driver.submit({ type: 'accessVolumes', name, child, action });
    if (!outcome.ok) throw new CodedError(outcome.error.code, outcome.error.what);
    catalog.grant({ child, application: name, id: snapshot, allowsOtherSite: false });
    const id = randomBytes(16).toString('hex');
    let job = await callNode(child, START_JOB, { action, automatic, id, layout, name }, { signal });
    while (job.state === 'running') job = await callNode(child, READ_JOB, { id, name }, { signal });
    if (job.error) throw new CodedError(job.error.code, job.error.what);
    const takenAt = new Date(automatic.createdAtMs).toISOString();
    return [`used snapshot ${snapshot.slice(0, 8)} of ${takenAt}`, ...job.warnings].join('; ');
  }
}
