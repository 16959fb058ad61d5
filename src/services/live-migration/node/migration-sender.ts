/** The source of a live migration: performs the steps of `MigrationSource` (ADR 0032). */
import type { Duplex } from 'node:stream';
import type { QemuMachine } from '../../../adapters/native/vm/qemu-machine.ts';
import { join } from '../../../adapters/streams/join.ts';
import type { OpenedStream, StreamHeaders, Tunnel } from '../../../adapters/streams/tunnel.ts';
import { InputQueue } from '../../../async/input-queue.ts';
import { must, unreachable } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { MigrationReport } from '../../../core/model/messages/live-migration.ts';
import type { Clock } from '../../../ports/clock.ts';
import {
  MigrationSource,
  type SourceEffect,
  type SourceInput,
  type SourceStep,
  type TransferProgress,
} from '../core/source.ts';
import { FACTS, PAUSE_MS, PURPOSE, type StreamPurpose } from '../core/streams.ts';
import { describeFailure } from './migration-receiver.ts';

export interface MigrationSenderComponents {
  readonly clock: Clock;
  readonly machine: QemuMachine;
  /** Resolves when QEMU has exited. */
  readonly endMachine: () => Promise<void>;
  /** Opens a session with the target. */
  readonly openSession: () => Promise<Tunnel>;
  readonly report: (report: MigrationReport) => void;
}

export class MigrationSender {
  /** Resolves when the machine has either moved to the target or been left running here. */
  readonly finished: Promise<void>;
  readonly #components: MigrationSenderComponents;
  readonly #core: MigrationSource;
  readonly #inputs = new InputQueue<SourceInput>((input) =>
    this.#carryOut(this.#core.step(this.#components.clock.elapsedMs(), input)),
  );
  #finish = (): void => undefined;
  #cancelWake = (): void => undefined;
  #stepEnd = new AbortController();
  #session: Promise<Tunnel> | null = null;

  constructor(components: MigrationSenderComponents, id: string) {
    this.#components = components;
    this.#core = new MigrationSource(id);
    this.finished = new Promise((resolve) => {
      this.#finish = resolve;
    });
    this.#carryOut(this.#core.begin(components.clock.elapsedMs()));
  }

  /** Aborts the migration. Has no effect once the handover has begun. */
  interrupt(problem: string): void {
    this.#inputs.take({ type: 'interrupted', problem });
  }

  #carryOut(effects: readonly SourceEffect[]): void {
    const { clock, report } = this.#components;
    for (const effect of effects)
      if (effect.type === 'report') report(effect.report);
      else if (effect.type === 'perform') this.#begin(effect.step, effect.pausedMs);
      else {
        this.#stepEnd.abort();
        this.#closeSession();
        this.#finish();
      }
    this.#cancelWake();
    const delayMs = Math.max(this.#core.nextWakeMs() - clock.elapsedMs(), 0);
    if (Number.isFinite(delayMs))
      this.#cancelWake = clock.startTimer(delayMs, () => this.#inputs.take({ type: 'timePassed' }));
  }

  #begin(step: SourceStep, pausedMs: number): void {
    this.#stepEnd.abort();
    this.#stepEnd = new AbortController();
    this.#perform(step, pausedMs, this.#stepEnd.signal).then(
      (pauseMs) => this.#inputs.take({ type: 'stepFinished', step, pauseMs }),
      (error: unknown) =>
        this.#inputs.take({ type: 'stepFailed', step, problem: describeFailure(error) }),
    );
  }

  /** Performs one step, and resolves to the guest's pause so far if the step measures it. */
  async #perform(step: SourceStep, pausedMs: number, signal: AbortSignal) {
    const { endMachine, machine } = this.#components;
    const copy = (purpose: StreamPurpose) => ({
      connect: async () => {
        const { stream } = await this.#open(purpose);
        return (own: Duplex) => join(own, stream);
      },
      onProgress: (progress: TransferProgress) =>
        void this.#inputs.take({ type: 'progressed', step, progress }),
      signal,
    });
    switch (step) {
      case 'connect':
        await this.#connect(signal);
        break;
      case 'copyDisk':
        await machine.copyDisk(copy('disk'));
        break;
      case 'copyMemory':
        return machine.copyMemory(copy('memory'));
      case 'copyRest':
        await Promise.all([machine.copyRest(signal), this.#ask('confirm')]);
        break;
      case 'handOver':
      case 'endMachine':
        await endMachine();
        break;
      case 'resumeTarget': {
        const pauseMs = Number(
          (await this.#ask('resume', { [PAUSE_MS]: `${pausedMs}` }))[PAUSE_MS],
        );
        return Number.isSafeInteger(pauseMs) && pauseMs >= 0 ? pauseMs : undefined;
      }
      case 'takeBack':
        this.#closeSession(); // QEMU would wait for writes to a link that is cut
        await machine.resume();
        break;
      default:
        unreachable(step);
    }
    return undefined;
  }

  async #connect(signal: AbortSignal): Promise<void> {
    const { machine, openSession } = this.#components;
    await machine.resume(); // tendril may have ended during an attempt
    const facts = encodeURIComponent(JSON.stringify(await machine.facts()));
    signal.throwIfAborted();
    this.#session = openSession();
    // The target keeps this stream open.
    const { stream } = await this.#open('offer', { [FACTS]: facts });
    stream.resume().once('close', () => this.interrupt('the connection to the target was lost'));
  }

  async #ask(purpose: StreamPurpose, headers: StreamHeaders = {}): Promise<StreamHeaders> {
    const opened = await this.#open(purpose, headers);
    opened.stream.resume().end();
    return opened.headers;
  }

  async #open(purpose: StreamPurpose, headers: StreamHeaders = {}): Promise<OpenedStream> {
    const session = await must(this.#session, 'the session with the target');
    return session.open({ ...headers, [PURPOSE]: purpose }, limits.migrationSilenceMs);
  }

  #closeSession(): void {
    this.#session?.then(
      (session) => session.close(),
      () => undefined,
    );
  }
}
