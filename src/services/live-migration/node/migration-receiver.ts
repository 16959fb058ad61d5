/**
 * The target of a live migration, which serves one session from the source (ADR 0032). It needs no
 * timeouts, because the source enforces them and the orchestrator removes an abandoned target.
 */
import type { Duplex } from 'node:stream';
import type { QemuMachine } from '../../../adapters/native/vm/qemu-machine.ts';
import { join } from '../../../adapters/streams/join.ts';
import { type StreamRequest, serveTunnel } from '../../../adapters/streams/tunnel.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import type {
  MigrationPhase,
  MigrationReport,
} from '../../../core/model/messages/live-migration.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import { parseBounded } from '../../../core/model/validation.ts';
import type { Clock } from '../../../ports/clock.ts';
import { incompatibility, machineFactsSchema } from '../core/machine-facts.ts';
import { FACTS, PAUSE_MS, PURPOSE } from '../core/streams.ts';

export interface MigrationReceiverComponents {
  readonly clock: Clock;
  readonly machine: QemuMachine;
  readonly report: (report: MigrationReport) => void;
}

export class MigrationReceiver {
  /** Resolves when the target's QEMU has exited, or after `interrupt`. */
  readonly finished: Promise<void>;
  readonly #components: MigrationReceiverComponents;
  readonly #id: string;
  readonly #sessionEnd = new AbortController();
  #phase: MigrationPhase | null = null;
  #session: Duplex | null = null;

  constructor(components: MigrationReceiverComponents, id: string) {
    this.#components = components;
    this.#id = id;
    this.finished = components.machine.closed.then(() => void this.#session?.destroy());
    this.#begin().catch((error: unknown) => this.#fail(describeFailure(error)));
  }

  get isWaiting(): boolean {
    return this.#phase === 'waiting';
  }

  /**
   * Stops receiving. If the guest is already running, the session stays open so that the last
   * response can be sent.
   */
  interrupt(): void {
    if (this.#phase === 'resumed') this.#session = null;
    this.#components.machine.close();
  }

  /**
   * Serves the migration session. Its other end is the node that the orchestrators have designated
   * as the source (migration/only-source-connects).
   */
  serve(session: Duplex): void {
    if (!this.isWaiting) {
      session.destroy();
      return;
    }
    this.#session = session;
    this.#enter('receiving');
    session.once('close', () => {
      this.#sessionEnd.abort();
      this.#fail('the connection to the source was lost');
    });
    serveTunnel(session, (request) =>
      this.#answer(request).catch((error: unknown) => {
        this.#fail(describeFailure(error));
        request.refuse(new CodedError('unavailable', describeFailure(error)));
      }),
    );
  }

  /**
   * Determines the initial phase from QEMU's state, because after a restart of tendril the machine
   * may already have received its guest.
   */
  async #begin(): Promise<void> {
    const { machine } = this.#components;
    const state = await machine.state();
    if (state === 'empty') await machine.listen();
    this.#enter(({ empty: 'waiting', paused: 'received', running: 'resumed' } as const)[state]);
  }

  async #answer(request: StreamRequest): Promise<void> {
    const { machine } = this.#components;
    const purpose = request.headers[PURPOSE];
    if (purpose === 'resume' && this.#phase === 'received') await this.#resume(request);
    else if (this.#phase !== 'receiving') throw unexpected(purpose);
    else if (purpose === 'offer') await this.#checkOffer(request);
    else if (purpose === 'disk' || purpose === 'memory') {
      const socket = await machine.connect(purpose);
      join(request.accept(), socket);
    } else if (purpose === 'confirm') {
      await machine.received(this.#sessionEnd.signal);
      if (this.#phase !== 'receiving') throw unexpected(purpose);
      this.#enter('received');
      request.accept().resume().end();
    } else throw unexpected(purpose);
  }

  async #checkOffer(request: StreamRequest): Promise<void> {
    const json = decodeURIComponent(String(request.headers[FACTS]));
    const source = parseBounded(machineFactsSchema, parseJson(json)).data;
    if (!source) throw unexpected('offer');
    const problem = incompatibility(source, await this.#components.machine.facts());
    if (problem !== null) throw new CodedError('node_unsuitable', problem);
    request.accept().resume();
  }

  /**
   * Resumes the guest and reports the total pause. The nodes have no common clock, so each measures
   * its own part of the pause.
   */
  async #resume(request: StreamRequest): Promise<void> {
    const { clock, machine } = this.#components;
    const askedMs = clock.elapsedMs();
    await machine.resume();
    const beforeMs = Number(request.headers[PAUSE_MS]) + (request.roundTripMs() ?? 0) / 2;
    const totalMs = Math.round(beforeMs + clock.elapsedMs() - askedMs);
    const pauseMs = Number.isSafeInteger(totalMs) && totalMs >= 0 ? totalMs : undefined;
    request
      .accept({ [PAUSE_MS]: pauseMs?.toString() })
      .resume()
      .end();
    this.#enter('resumed', { pauseMs });
  }

  /**
   * Marks the migration as failed, unless the machine has been fully received. By then, the source
   * may have terminated its own copy (migration/source-exits-first).
   */
  #fail(problem: string): void {
    if (this.#phase === null || this.#phase === 'receiving')
      this.#enter('failed', { problem: reportedReason(problem) });
  }

  #enter(phase: MigrationPhase, details: Partial<MigrationReport> = {}): void {
    this.#phase = phase;
    this.#components.report({ ...details, id: this.#id, phase });
  }
}

function unexpected(purpose: unknown): CodedError {
  return new CodedError('invalid_request', `the target did not expect this stream: ${purpose}`);
}

/** Formats an error for a migration report, omitting the error code's generic title. */
export function describeFailure(error: unknown): string {
  if (error instanceof CodedError) return withoutTitle(error.code, error.message);
  return error instanceof Error ? error.message : String(error);
}
