/**
 * Keeps the audit records of actions that must not depend on the log, such as shells, in a file
 * until the log has accepted them (ADR 0017).
 *
 *  - audit/stored-before-action: Such a record is on the disk before `record` resolves, and stays
 *    there until it is committed.
 */

import { randomBytes } from 'node:crypto';
import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod/mini';
import { Condition } from '../../async/condition.ts';
import { SerialQueue } from '../../async/serial-queue.ts';
import { minBy } from '../../core/base/collections/min-by.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { tolerant } from '../../core/model/compatibility.ts';
import {
  type PendingAction,
  pendingActionSchema,
  type RecordedAction,
  type Sender,
} from '../../core/model/views/audit.ts';
import { shortened } from '../../core/orchestrator/audit/difference.ts';
import { replaceFile, replaceOrOverwriteSync } from '../../io/replace-file.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';

/** The file is padded, so that it has blocks for some hundred records when the disk is full. */
const RESERVED_LENGTH = 64 * 1024;
/** A healthy log commits within this time, so the trail has the record when the action begins. */
const COMMIT_WAIT_MS = 1_000;
const RETRY_MS = 2_000;

export interface AuditOutboxComponents {
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'warn'>;
  /** Resolves once the record is in the trail. */
  readonly commit: (pending: PendingAction) => Promise<void>;
}

export class AuditOutbox {
  readonly #components: AuditOutboxComponents;
  readonly #path: string;
  readonly #process = randomBytes(8).toString('hex');
  readonly #saves = new SerialQueue();
  readonly #committed = new Condition();
  /** Oldest first. */
  #pending: readonly PendingAction[] = [];
  #saved = this.#pending;
  #count = 0;
  #state: 'idle' | 'sending' | 'stopped' = 'idle';
  #cancelRetry = () => {};

  constructor(components: AuditOutboxComponents, directory: string) {
    this.#components = components;
    this.#path = join(directory, 'audit-outbox.json');
  }

  async start(): Promise<void> {
    const text = await readFile(this.#path, 'utf8').catch(() => '');
    const stored = z.array(tolerant(pendingActionSchema)).safeParse(parseJson(text)).data;
    this.#pending = stored ?? [];
    if (stored) this.#saved = stored;
    await this.#save();
    this.#retryLater();
  }

  async stop(): Promise<void> {
    this.#state = 'stopped';
    this.#cancelRetry();
    await this.#saves.settled();
  }

  /** Never rejects, because operators need these actions most when the machine is in trouble. */
  async record(
    { action, details, subject }: RecordedAction,
    { trace: _, ...sender }: Sender,
  ): Promise<void> {
    const { clock } = this.#components;
    const pending: PendingAction = {
      action: shortened(action),
      subject: shortened(subject),
      details: Object.fromEntries(Object.entries(details).map(([k, v]) => [k, shortened(v)])),
      sender,
      origin: { process: this.#process, number: ++this.#count, atMs: clock.nowMs() },
    };
    this.#pending = [...this.#pending, pending];
    if (this.#pending.length > limits.pendingAuditRecords) this.#dropOne();
    await this.#save();
    void this.#send();
    await this.#committed.waitUntil(clock, COMMIT_WAIT_MS, () => !this.#pending.includes(pending));
  }

  /** Follows audit/fair-retention. */
  #dropOne(): void {
    const bySender = Map.groupBy(this.#pending, ({ sender }) => sender.name);
    const [dropped] = minBy([...bySender.values()], ({ length }) => -length) ?? [];
    this.#pending = this.#pending.filter((one) => one !== dropped);
    this.#components.logger.warn({ ...dropped }, 'dropped an audit record that waited for the log');
  }

  /** Sends one record at a time, in order (audit/recorded-once). */
  async #send(): Promise<void> {
    if (this.#state !== 'idle') return;
    this.#state = 'sending';
    for (let [next] = this.#pending; next; [next] = this.#pending) {
      const isCommitted = await this.#components.commit(next).then(
        () => true,
        () => false,
      );
      if (this.#state !== 'sending') return;
      if (!isCommitted) break;
      this.#pending = this.#pending.filter((one) => one !== next);
      this.#committed.notifyAll();
      void this.#save();
    }
    this.#state = 'idle';
    this.#retryLater();
  }

  #retryLater(): void {
    this.#cancelRetry();
    if (this.#pending.length === 0) return;
    this.#cancelRetry = this.#components.clock.startTimer(RETRY_MS, () => void this.#send());
  }

  #save(): Promise<void> {
    const write = async () => {
      const pending = this.#pending;
      if (pending === this.#saved) return;
      const text = JSON.stringify(pending).padEnd(RESERVED_LENGTH);
      await replaceFile(this.#path, text).catch(async () => {
        replaceOrOverwriteSync(this.#path, text);
        await using file = await open(this.#path, 'r+');
        await file.sync();
      });
      this.#saved = pending;
    };
    return this.#saves.run(write).catch((error: unknown) => {
      this.#components.logger.warn({ problem: String(error) }, 'cannot store audit records');
    });
  }
}
