/**
 * A connection between a child and the process of its orchestrator: messages arrive in order, or
 * the connection ends. Each end notices a broken link for itself.
 */
import { integerBetween } from '../../core/base/prng.ts';
import type { DownMessage, UpMessage } from '../../core/model/messages/messages.ts';
import type { ChildLinkInit } from './child-link.ts';
import type { FormationWorld } from './formation-world.ts';

export interface ParentEnd {
  /** The machine on which it runs. */
  readonly machine: string;
  /** Whether a certificate with this key may use the name. */
  accepts(child: string, key: string): boolean;
  connected(connection: SimulatedConnection): void;
  received(connection: SimulatedConnection, message: UpMessage): void;
  closed(connection: SimulatedConnection): void;
}

export interface ChildEnd {
  received(connection: SimulatedConnection, message: DownMessage): void;
  closed(connection: SimulatedConnection): void;
}

const NOTICED_WITHIN_MS = 5_000;

export class SimulatedConnection {
  readonly child: string;
  /** Its public key. */
  readonly key: string;
  /** The machine of the child. */
  readonly machine: string;
  readonly parent: ParentEnd;
  readonly #world: FormationWorld;
  readonly #childEnd: ChildEnd;
  readonly #latencyMs: number;
  #isBroken = false;

  constructor(
    world: FormationWorld,
    { child, key, machine }: Pick<ChildLinkInit, 'child' | 'key' | 'machine'>,
    childEnd: ChildEnd,
    parent: ParentEnd,
  ) {
    this.#world = world;
    this.child = child;
    this.key = key;
    this.machine = machine;
    this.#childEnd = childEnd;
    this.parent = parent;
    this.#latencyMs = integerBetween(world.random, 0, world.knobs.latencyMs);
  }

  up(message: UpMessage): void {
    this.#carry(() => this.parent.received(this, message));
  }

  down(message: DownMessage): void {
    this.#carry(() => this.#childEnd.received(this, message));
  }

  /** One of the ends closes it. */
  close(): void {
    this.#carry(() => {
      this.#isBroken = true;
      this.#world.connections.delete(this);
      this.#childEnd.closed(this);
      this.parent.closed(this);
    });
  }

  /** Loses what is on its way. */
  break(): void {
    if (this.#isBroken) return;
    this.#isBroken = true;
    this.#world.connections.delete(this);
    const { clock, random } = this.#world;
    const later = () => integerBetween(random, 0, NOTICED_WITHIN_MS);
    clock.startTimer(later(), () => this.#childEnd.closed(this));
    clock.startTimer(later(), () => this.parent.closed(this));
  }

  #carry(arrive: () => void): void {
    if (this.#world.isCut(this.machine, this.parent.machine)) {
      this.break();
      return;
    }
    this.#world.clock.startTimer(this.#latencyMs, () => {
      if (!this.#isBroken) arrive();
    });
  }
}
