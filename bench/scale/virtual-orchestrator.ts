/** The real core of an orchestrator on virtual time. Its log commits once in each tick. */
import { assert, must } from '../../src/core/base/assert.ts';
import { ALONE } from '../../src/core/model/messages/leadership.ts';
import type { ChildKind } from '../../src/core/model/messages/membership.ts';
import type { UpMessage } from '../../src/core/model/messages/messages.ts';
import type { ClientRequest } from '../../src/core/model/requests.ts';
import type {
  OrchestratorEffect,
  OrchestratorInput,
} from '../../src/core/orchestrator/contract.ts';
import { Orchestrator } from '../../src/core/orchestrator/orchestrator.ts';
import { orchestratorInit } from '../core-driver.ts';
import type { Level, Payload } from './level.ts';

/** As in the real driver. */
const TIME_PASSED_MS = 500;

/** A node or an orchestrator, as its parent sees it. */
export interface VirtualChild {
  readonly name: string;
  readonly kind: ChildKind;
  linkOpened(session: string): void;
  linkClosed(): void;
  received(payload: Payload): void;
}

/** Another virtual orchestrator, or the link to a real one. */
interface VirtualParent {
  readonly level: Level;
  sendUp(child: string, message: UpMessage): void;
  /** Only a real link can have a reason to restart. */
  restartLink?(reason: string): void;
}

export interface VirtualOrchestratorInit {
  readonly name: string;
  readonly level: Level;
  readonly parent: VirtualParent | null;
  /** What its clock is ahead of the virtual time. */
  readonly clockOffsetMs: number;
}

export class VirtualOrchestrator implements VirtualChild {
  readonly name: string;
  readonly kind = 'cluster';
  readonly level: Level;
  /** On its own clock. */
  nowMs = 0;
  /** How often it has ended the session of a child. */
  disconnects = 0;
  #core: Orchestrator | null;
  readonly #parent: VirtualParent | null;
  readonly #clockOffsetMs: number;
  readonly #children = new Map<string, VirtualChild>();
  /** Children whose links lose all messages. */
  readonly #cutOff = new Set<string>();
  /** Each returns an input, so that decoding counts for this level. */
  #inbox: (() => OrchestratorInput)[] = [];
  #proposed: Extract<OrchestratorEffect, { type: 'propose' }>[] = [];
  /** Only of the root, which is replaced. */
  readonly #log: string[] = [];
  #index = 0;
  #tickets = 0;
  #sessions = 0;
  #period = -1;

  constructor({ clockOffsetMs, level, name, parent }: VirtualOrchestratorInit) {
    this.name = name;
    this.level = level;
    this.#parent = parent;
    this.#clockOffsetMs = clockOffsetMs;
    this.#core = this.#newCore();
    this.#enqueue({ type: 'leadershipChanged', leadership: ALONE });
    this.request({
      type: 'createToken',
      id: 'worker',
      role: 'worker',
      secretHash: 'h',
      expiresAtMs: null,
      uses: null,
    });
  }

  get core(): Orchestrator {
    return must(this.#core, 'the orchestrator runs');
  }

  /** Frees the memory of its core. */
  end(): void {
    this.#core = null;
  }

  request(request: ClientRequest): void {
    this.#tickets += 1;
    this.#enqueue({ type: 'requestReceived', ticket: this.#tickets, request });
  }

  /** The child can connect after the next tick. */
  register(child: VirtualChild): void {
    const { kind, name } = child;
    this.#children.set(name, child);
    const token = { tokenId: kind === 'node' ? 'worker' : name, secretHash: 'h' };
    if (kind === 'cluster')
      this.request({
        type: 'createToken',
        id: name,
        role: kind,
        name,
        secretHash: 'h',
        expiresAtMs: null,
        uses: 1,
      });
    this.request({ type: 'registerChild', name, kind, publicKeyFingerprint: name, ...token });
  }

  connect(child: VirtualChild): void {
    this.#cutOff.delete(child.name);
    this.#sessions += 1;
    // As long as the ids of real sessions.
    child.linkOpened(String(this.#sessions).padStart(16, '0'));
  }

  /** This orchestrator notices it only by the silence. */
  cutOff(child: VirtualChild): void {
    this.#cutOff.add(child.name);
    child.linkClosed();
  }

  /** A new process reads the log, and all children connect to it at once. */
  replace(): void {
    this.#core = this.#newCore();
    this.#inbox = [];
    this.#proposed = [];
    for (const [at, data] of this.#log.entries())
      this.#enqueue({ type: 'entryCommitted', index: at + 1, data });
    this.#enqueue({ type: 'leadershipChanged', leadership: ALONE });
    for (const child of this.#children.values()) this.cutOff(child);
    for (const child of this.#children.values()) this.connect(child);
  }

  sendUp(child: string, message: UpMessage): void {
    if (this.#cutOff.has(child)) return;
    const payload = this.level.encode(message);
    this.#inbox.push(() => ({
      type: 'childMessageReceived',
      child,
      message: this.level.decodeUp(payload),
    }));
  }

  linkOpened(session: string): void {
    this.#enqueue({ type: 'uplinkOpened', session });
  }

  linkClosed(): void {
    this.#enqueue({ type: 'uplinkClosed' });
  }

  received(payload: Payload): void {
    this.#inbox.push(() => {
      const message = must(this.#parent, 'a parent').level.decodeDown(payload);
      assert(message.type === 'desired', 'no stream is opened');
      return { type: 'uplinkMessageReceived', message };
    });
  }

  tick(virtualMs: number): void {
    this.nowMs = virtualMs + this.#clockOffsetMs;
    const inbox = this.#inbox;
    this.#inbox = [];
    for (const input of inbox) this.#step(input());
    const period = Math.floor(virtualMs / TIME_PASSED_MS);
    if (period !== this.#period) this.#step({ type: 'timePassed' });
    this.#period = period;
    // The list grows meanwhile: a commit can lead to the next round.
    for (const { data, proposal } of this.#proposed) {
      this.#index += 1;
      if (this.#parent === null) this.#log.push(data);
      this.#step({ type: 'entryCommitted', index: this.#index, data, proposal });
    }
    this.#proposed = [];
  }

  #restartUplink(reason: string): void {
    assert(this.#parent?.restartLink !== undefined, reason);
    this.#parent.restartLink(reason);
  }

  #newCore(): Orchestrator {
    return new Orchestrator({ ...orchestratorInit('spread'), name: this.name });
  }

  #enqueue(input: OrchestratorInput): void {
    this.#inbox.push(() => input);
  }

  #step(first: OrchestratorInput): void {
    const inputs = [first];
    for (const input of inputs) this.#carryOut(this.core.step(this.nowMs, input), inputs);
  }

  /** Adds the inputs that continue long work to `sequels`. */
  #carryOut(effects: readonly OrchestratorEffect[], sequels: OrchestratorInput[]): void {
    for (const effect of effects) {
      if (effect.type === 'propose') this.#proposed.push(effect);
      else if (effect.type === 'continueWork') sequels.push({ type: 'workContinued' });
      else if (effect.type === 'continueSnapshot') sequels.push({ type: 'snapshotContinued' });
      else if (effect.type === 'answer') assert(effect.answer.ok, 'the request was granted');
      else if (effect.type === 'sendToParent') this.#parent?.sendUp(this.name, effect.message);
      else if (effect.type === 'restartUplink') this.#restartUplink(effect.reason);
      else if (effect.type === 'disconnectChild') this.disconnects += 1;
      else if (effect.type === 'sendToChild' && !this.#cutOff.has(effect.child))
        this.#children.get(effect.child)?.received(this.level.encode(effect.message));
    }
  }
}
