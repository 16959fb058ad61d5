/**
 * Manages the live migrations from and to this node (ADR 0032). This module is loaded when the
 * first one starts.
 */

import type { QemuMachine } from '../../../adapters/native/vm/qemu-machine.ts';
import { type OpenedStream, type StreamRequest, Tunnel } from '../../../adapters/streams/tunnel.ts';
import type { ChildIdentity } from '../../../adapters/tls/dial.ts';
import { secureAsClient, secureAsServer } from '../../../adapters/tls/peer-tls.ts';
import { KeyedQueue } from '../../../async/keyed-queue.ts';
import type { AgentInput } from '../../../core/agent/contract.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { INSTANCE, KEY } from '../../../core/model/messages/connections.ts';
import {
  CANCELLED,
  MIGRATION,
  type MigrationOrder,
  type MigrationReport,
} from '../../../core/model/messages/live-migration.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import type { MigrationEffect } from '../../../drivers/agent/agent-driver-components.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import { describeFailure, MigrationReceiver } from './migration-receiver.ts';
import { MigrationSender } from './migration-sender.ts';

export interface NodeMigrationsComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Resolves to null if the instance has no running QEMU. */
  readonly openMachine: (instance: string) => Promise<QemuMachine | null>;
  /** Resolves when the instance's QEMU has exited. */
  readonly endMachine: (instance: string) => Promise<void>;
  readonly connections: () => Promise<{
    /** Opens a stream to this node's orchestrator. */
    openStream(headers: Record<string, string>): Promise<OpenedStream>;
    readonly identity: ChildIdentity;
  }>;
}

export class NodeMigrations {
  readonly #components: NodeMigrationsComponents;
  /** This node's end of each migration, by instance. */
  readonly #ends = new Map<string, MigrationSender | MigrationReceiver>();
  readonly #queue = new KeyedQueue();

  constructor(components: NodeMigrationsComponents) {
    this.#components = components;
  }

  /** Carries out an effect. Effects for the same instance run in order. */
  perform(effect: MigrationEffect, onInput: (input: AgentInput) => void): Promise<void> {
    const { id } = effect;
    return this.#queue.run(id, async () => {
      if (effect.type === 'endMigration')
        onInput({ type: 'migrationEnded', id, isRunning: await this.#end(id) });
      else
        await this.#follow(id, effect.order, (report) =>
          onInput({ type: 'migrationProgressed', id, report }),
        );
    });
  }

  /** Serves a stream that the orchestrators have passed on from a source. */
  async serve(request: StreamRequest): Promise<void> {
    const instance = String(request.headers[INSTANCE]);
    const { identity } = await this.#components.connections();
    const receiver = this.#ends.get(instance);
    if (!(receiver instanceof MigrationReceiver && receiver.isWaiting)) {
      request.refuse(new CodedError('unavailable', `${instance} is not expecting a migration`));
      return;
    }
    await secureAsServer(request.accept(), identity, [String(request.headers[KEY])]).then(
      (session) => receiver.serve(session),
      () => undefined, // the source reports it
    );
  }

  /** Shuts down, and resolves once no outgoing migration has left its guest paused. */
  async close(): Promise<void> {
    await this.#queue.settled();
    await Promise.all(
      [...this.#ends.keys()].map((id) => this.#interrupt(id, 'tendril is shutting down')),
    );
  }

  async #follow(
    instance: string,
    { id, isCancelled, role }: MigrationOrder,
    report: (report: MigrationReport) => void,
  ): Promise<void> {
    const { clock, endMachine, openMachine } = this.#components;
    if (!this.#ends.has(instance))
      try {
        const machine = await openMachine(instance);
        if (machine === null && role === 'source') return report({ id, phase: 'left' });
        if (machine === null) throw new CodedError('instance_ended', `${instance} has exited`);
        const components = {
          clock,
          machine,
          report,
          endMachine: () => endMachine(instance),
          openSession: () => this.#openSession(instance),
        };
        const end = new (role === 'source' ? MigrationSender : MigrationReceiver)(components, id);
        this.#ends.set(instance, end);
        void end.finished.then(() => {
          machine.close();
          this.#ends.delete(instance);
        });
      } catch (error) {
        report({ id, phase: 'failed', problem: reportedReason(describeFailure(error)) });
      }
    if (isCancelled) await this.#interrupt(instance, CANCELLED);
  }

  /**
   * Ends the instance's migration by resuming its guest, or terminating QEMU if it has none
   * (migration/never-left-paused). Resolves to whether the guest is running.
   */
  async #end(instance: string): Promise<boolean> {
    const { endMachine, logger, openMachine } = this.#components;
    await this.#interrupt(instance, 'the orchestrator cancelled the migration');
    let machine: QemuMachine | null = null;
    try {
      machine = await openMachine(instance);
      if (machine === null) return false;
      const hasGuest = (await machine.state()) !== 'empty';
      await (hasGuest ? machine.resume() : endMachine(instance));
      return hasGuest;
    } catch (error) {
      // If QEMU has exited in the meantime, its runtime reports that.
      logger.warn({ instance, problem: describeFailure(error) }, 'QEMU is not responding');
      return true;
    } finally {
      machine?.close();
    }
  }

  async #interrupt(instance: string, problem: string): Promise<void> {
    const end = this.#ends.get(instance);
    end?.interrupt(problem);
    await end?.finished;
  }

  async #openSession(instance: string): Promise<Tunnel> {
    const connections = await this.#components.connections();
    const { headers, stream } = await connections
      .openStream({ [INSTANCE]: instance, [MIGRATION]: '1' })
      .catch((error: unknown) => {
        throw new CodedError('unreachable', `cannot reach the target: ${describeFailure(error)}`);
      });
    return new Tunnel(await secureAsClient(stream, connections.identity, String(headers[KEY])));
  }
}
