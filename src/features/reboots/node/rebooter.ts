/**
 * Announces a reboot, stops the node's instances and runs the system's reboot command (ADR 0045).
 *
 *  - reboot/always-resumes: A reboot's state is only in memory, and each phase has a deadline. The
 *    instances therefore run again, whether the command, the link, tendril or the reboot fails.
 *  - reboot/once-per-boot: An order names the boot that it ends, so a repeated one does nothing.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';
import { bootId, uptimeMs } from '../../../adapters/shared/linux/proc.ts';
import { sleep } from '../../../async/sleep.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import type { AgentDriver } from '../../../drivers/agent/agent-driver.ts';
import { stopInstances } from '../../../drivers/agent/stop-instances.ts';
import { handle } from '../../../io/node-server.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import { callAgent } from '../../pairs/node/agent-client.ts';
import { isPairedNode } from '../../pairs/node/paths.ts';
import { rebootLimits } from '../core/limits.ts';
import { ORDER_REBOOT, type RebootOrder, type RebootReport } from '../core/schema.ts';

const COMMANDS = ['/sbin/reboot', '/usr/sbin/reboot'];

interface RebooterComponents {
  readonly agent: Pick<AgentDriver, 'core' | 'holds' | 'setRebootPhase'>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Aborts when the node shuts down. */
  readonly stopped: AbortSignal;
}

export class Rebooter {
  readonly handler = handle(ORDER_REBOOT, (order) => this.#carryOut(order));
  readonly #components: RebooterComponents;
  #cancelLease: (() => void) | undefined;
  #failure: string | undefined;
  #announcedAtMs = 0;
  #waitsFor: string | undefined;

  constructor(components: RebooterComponents) {
    this.#components = components;
    components.stopped.addEventListener('abort', () => this.#cancelLease?.());
  }

  async #carryOut(order: RebootOrder): Promise<RebootReport> {
    const { agent, clock } = this.#components;
    const phase = agent.core.rebootPhase;
    if (order.bootId !== bootId()) return this.#report();
    if (order.step === 'announce' && phase !== 'stopping') {
      this.#requireCommand();
      this.#failure = undefined;
      this.#cancelLease?.();
      this.#cancelLease = clock.startTimer(rebootLimits.rebootLeaseMs, () =>
        agent.setRebootPhase('idle'),
      );
      if (phase === 'idle') this.#announcedAtMs = clock.elapsedMs();
      agent.setRebootPhase('announced');
      // The standby of a pair goes first, and takes over when this machine shuts down.
      if (isPairedNode()) {
        if (phase === 'idle') this.#waitsFor = 'the standby';
        const uptimeMs = clock.elapsedMs() - this.#announcedAtMs;
        this.#waitsFor = (await callAgent('rebootStandby', { uptimeMs })) ?? undefined;
      }
    } else if (
      order.step === 'reboot' &&
      phase === 'announced' &&
      !agent.core.locks.isAnyHeld &&
      !this.#waitsFor
    )
      void this.#reboot(this.#requireCommand());
    return this.#report();
  }

  /** Returns the reboot command, or throws if the node cannot reboot now. */
  #requireCommand(): string {
    if (process.getuid?.() !== 0)
      throw new CodedError('conflict', 'tendril does not run as root on the node');
    const command = COMMANDS.find((path) => existsSync(path));
    if (!command) throw new CodedError('conflict', `the node has no ${COMMANDS[0]}`);
    if (this.#components.agent.holds.active.length > 0)
      throw new CodedError('conflict', 'a snapshot, a restore or a move is using its volumes');
    return command;
  }

  async #reboot(command: string): Promise<void> {
    const { agent, clock, logger, stopped } = this.#components;
    this.#cancelLease?.();
    try {
      await stopInstances({ agent, clock, stopped });
      stopped.throwIfAborted();
      this.#requireCommand(); // a restore or a move may have begun in the meantime
      logger.info({ command }, 'rebooting');
      const timeout = rebootLimits.rebootShutdownMs;
      const endMs = clock.elapsedMs() + timeout;
      await promisify(execFile)(command, { timeout, killSignal: 'SIGKILL' });
      await sleep(clock, Math.max(0, endMs - clock.elapsedMs()), stopped);
      this.#failure = `${command} succeeded, but the machine did not shut down`;
    } catch (error) {
      const text = error instanceof Error ? error.message : String(error);
      this.#failure = reportedReason(text.trim().replaceAll('\n', ': '));
    }
    if (stopped.aborted) return;
    logger.warn({ reason: this.#failure }, 'reboot failed');
    agent.setRebootPhase('idle');
  }

  #report(): RebootReport {
    const { assignments, locks, rebootPhase: phase, reports } = this.#components.agent.core;
    const unready = assignments.flatMap(({ id, isStaging, service, stop }) => {
      const { ready = true, state } = reports.get(id) ?? {};
      if (isStaging || stop || state === 'COMPLETED' || (state === 'RUNNING' && ready)) return [];
      return createHash('sha256').update(service).digest('hex').slice(0, 8);
    });
    return {
      bootId: bootId(),
      uptimeMs: uptimeMs(),
      isLocked: locks.isAnyHeld,
      phase,
      failure: this.#failure,
      waitsFor: phase === 'announced' ? this.#waitsFor : undefined,
      unready,
    };
  }
}
