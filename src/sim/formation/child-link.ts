/** Connects a child with its orchestrator, again and again until it is closed. */
import { integerBetween } from '../../core/base/prng.ts';
import type { DownMessage, UpMessage } from '../../core/model/messages/messages.ts';
import { type ChildEnd, type ParentEnd, SimulatedConnection } from './connection.ts';
import type { FormationWorld } from './formation-world.ts';

export interface ChildLinkInit {
  /** Its name at the orchestrator. */
  readonly child: string;
  /** Its public key. */
  readonly key: string;
  readonly machine: string;
  /** Null: there is no process that serves children. */
  readonly parent: () => ParentEnd | null;
}

export interface ChildLinkListener {
  opened(session: string): void;
  received(message: DownMessage): void;
  /** Also after a failed attempt. */
  closed(): void;
}

const RETRY_MAX_MS = 2_000;

export class ChildLink implements ChildEnd {
  readonly #world: FormationWorld;
  readonly #init: ChildLinkInit;
  readonly #listener: ChildLinkListener;
  #connection: SimulatedConnection | null = null;
  #isClosed = false;

  constructor(world: FormationWorld, init: ChildLinkInit, listener: ChildLinkListener) {
    this.#world = world;
    this.#init = init;
    this.#listener = listener;
    this.#dialLater(0);
  }

  send(message: UpMessage): void {
    this.#connection?.up(message);
  }

  reopen(): void {
    this.#connection?.close();
  }

  close(): void {
    this.#isClosed = true;
    this.#connection?.close();
  }

  /** The process has ended. */
  crash(): void {
    this.#isClosed = true;
    this.#connection?.break();
  }

  received(connection: SimulatedConnection, message: DownMessage): void {
    if (connection === this.#connection && !this.#isClosed) this.#listener.received(message);
  }

  closed(connection: SimulatedConnection): void {
    if (connection !== this.#connection) return;
    this.#connection = null;
    if (this.#isClosed) return;
    this.#listener.closed();
    this.#dialLater(100);
  }

  #dialLater(minMs: number): void {
    const { clock, random } = this.#world;
    clock.startTimer(integerBetween(random, minMs, RETRY_MAX_MS / 4 + minMs), () => this.#dial());
  }

  #dial(): void {
    if (this.#isClosed) return;
    const { child, key, machine, parent: find } = this.#init;
    const parent = find();
    if (!parent || this.#world.isCut(machine, parent.machine) || !parent.accepts(child, key)) {
      this.#listener.closed();
      this.#dialLater(RETRY_MAX_MS / 2);
      return;
    }
    const connection = new SimulatedConnection(this.#world, this.#init, this, parent);
    this.#connection = connection;
    this.#world.connections.add(connection);
    parent.connected(connection);
    this.#listener.opened(this.#world.newId('session'));
  }
}
