/**
 * What this member knows of all members. It receives the states that others send, decides which
 * ones to believe, and returns the verdicts.
 */
import { assert, must } from '../base/assert.ts';
import { limits } from '../base/limits/limits.ts';
import type { SwimInit, Verdict } from './contract.ts';
import type { LocalHealth } from './local-health.ts';
import type { MemberList } from './member-list.ts';
import {
  ALIVE,
  DEAD,
  FIRST_ALIVE,
  hasStatus,
  incarnationOf,
  isPresent,
  LEFT,
  STATE_MAX,
  SUSPECTED,
  stateOf,
  UNKNOWN,
  VOUCHED,
} from './member-state.ts';
import type { MemberUpdate } from './messages.ts';
import type { Suspicions } from './suspicions.ts';
import type { UpdateQueue } from './update-queue.ts';

export interface MemberTableComponents {
  readonly updateQueue: UpdateQueue;
  readonly health: LocalHealth;
  readonly suspicions: Suspicions;
  readonly emit: (verdict: Verdict) => void;
}

export class MemberTable {
  nowMs = 0;
  readonly #components: MemberTableComponents;
  readonly #init: SwimInit;
  #list: MemberList;
  /** The number of this member. */
  #self = 0;
  #states = new Uint32Array();
  /** One bit for each member that this one has heard of. */
  #known = new Uint8Array();
  #unknownCount = 0;
  #presentCount = 0;
  #isAllKnownSaid = false;
  /** The names of the members for which this one vouches. */
  readonly #vouched = new Set<string>();
  /** Members that others suspect, and that this one may probe as well. */
  #newSuspects: number[] = [];

  constructor(components: MemberTableComponents, init: SwimInit) {
    this.#components = components;
    this.#init = init;
    this.#list = init.members;
    this.#open(init.members);
    this.#count(this.#self, FIRST_ALIVE);
  }

  get list(): MemberList {
    return this.#list;
  }

  get self(): number {
    return this.#self;
  }

  get isComplete(): boolean {
    return this.#unknownCount === 0;
  }

  /** A bitmap of the members that this one has heard of. Callers must not modify it. */
  get known(): Uint8Array {
    return this.#known;
  }

  stateOf = (member: number): number => this.#states[member] ?? UNKNOWN;

  states(from: number, to: number): readonly number[] {
    return [...this.#states.subarray(from, to)];
  }

  /**
   * Switches to a new list. The known states of the members are kept, and anything in progress is
   * dropped.
   */
  replaceList(list: MemberList): void {
    if (list.hash === this.#list.hash) return;
    const before = this.#list;
    const states = this.#states;
    this.#open(list);
    for (const [number, { name }] of before.members.entries()) {
      const member = list.numberOf(name);
      const state = states[number] ?? UNKNOWN;
      if (member === undefined || state === UNKNOWN) continue;
      this.#count(member, state);
      if (hasStatus(state, SUSPECTED)) this.#components.suspicions.start(member, this.nowMs);
    }
    for (const name of this.#vouched) this.vouch(name, true);
  }

  #open(list: MemberList): void {
    const { updateQueue, suspicions } = this.#components;
    this.#list = list;
    this.#self = must(list.numberOf(this.#init.name), 'this member in the list');
    this.#states = new Uint32Array(list.size);
    this.#known = new Uint8Array(Math.ceil(list.size / 8));
    this.#unknownCount = list.size;
    this.#presentCount = 0;
    this.#isAllKnownSaid = false;
    this.#newSuspects = [];
    updateQueue.reset(list.size);
    suspicions.reset(list.size);
  }

  /** Receives a state from another member. */
  receive({ member, state, witness }: MemberUpdate): void {
    if (member >= this.#list.size) return;
    if (member === this.#self) {
      this.#refute(state);
      return;
    }
    const present = this.stateOf(member);
    if (state > present && hasStatus(state, DEAD) && isPresent(present)) this.#doubt(member, state);
    else if (state > present) this.#change(member, state, witness);
    else if (state === present && hasStatus(state, SUSPECTED)) this.#confirm(member, witness);
  }

  /** Marks a previously unknown member as alive, because another member has heard of it. */
  hearOf(member: number): void {
    if (member < this.#list.size && this.stateOf(member) === UNKNOWN)
      this.#set(member, FIRST_ALIVE);
  }

  /** Suspects a member after this member's own probe of it has failed. */
  suspect(member: number): void {
    const state = this.stateOf(member);
    if (hasStatus(state, ALIVE))
      this.#change(member, stateOf(incarnationOf(state), SUSPECTED), this.#self);
    else if (hasStatus(state, SUSPECTED)) this.#confirm(member, this.#self);
  }

  /**
   * Vouches for a member (swim/only-self-refutes). This is announced immediately, because the
   * member may be suspected soon.
   */
  vouch(name: string, isAlive: boolean): void {
    if (isAlive) this.#vouched.add(name);
    else this.#vouched.delete(name);
    const member = this.#list.numberOf(name);
    if (member === undefined || member === this.#self) return;
    const state = this.stateOf(member);
    const incarnation = Math.max(1, incarnationOf(state));
    if (isAlive && !hasStatus(state, VOUCHED))
      this.#change(member, stateOf(incarnation, VOUCHED), null);
    else if (!isAlive && hasStatus(state, VOUCHED))
      this.#change(member, stateOf(incarnation + 1, SUSPECTED), this.#self);
  }

  leave(): void {
    this.#say(stateOf(incarnationOf(this.stateOf(this.#self)) + 1, LEFT));
  }

  /** Declares dead the members that have not refuted their suspicion in time. */
  advance(): void {
    for (const member of this.#components.suspicions.due(this.nowMs))
      this.#change(member, stateOf(incarnationOf(this.stateOf(member)), DEAD), null);
    if (this.#isAllKnownSaid || this.#presentCount < this.#list.size) return;
    this.#isAllKnownSaid = true;
    this.#components.emit({ type: 'allKnown' });
  }

  takeNewSuspects(): readonly number[] {
    const taken = this.#newSuspects;
    if (taken.length > 0) this.#newSuspects = [];
    return taken;
  }

  /**
   * Refutes what others say about this member, with a higher incarnation (swim/only-self-refutes).
   */
  #refute(state: number): void {
    const own = this.stateOf(this.#self);
    if (state <= own || hasStatus(own, LEFT)) return;
    if (hasStatus(state, SUSPECTED) || hasStatus(state, DEAD)) this.#components.health.worsen(1);
    // An `alive` with a higher incarnation is from an earlier process of this member.
    this.#say(stateOf(incarnationOf(state) + 1, ALIVE));
  }

  #say(own: number): void {
    this.#states[this.#self] = own;
    this.#components.updateQueue.add({ member: this.#self, state: own, witness: null });
  }

  /**
   * Handles another member's claim that `member` is dead. With Lifeguard, the claim is treated as a
   * confirmed suspicion, so that `member` can still refute it (swim/time-to-refute).
   */
  #doubt(member: number, state: number): void {
    const suspected = stateOf(incarnationOf(state), SUSPECTED);
    if (!this.#init.hasLifeguard) this.#change(member, state, null);
    else {
      if (suspected > this.stateOf(member)) this.#change(member, suspected, null);
      this.#components.suspicions.confirm(member);
    }
  }

  #confirm(member: number, witness: number | null): void {
    const { updateQueue, suspicions } = this.#components;
    if (witness !== null && suspicions.addWitness(member, witness))
      updateQueue.add({ member, state: this.stateOf(member), witness });
  }

  #change(member: number, state: number, witness: number | null): void {
    const { updateQueue, suspicions } = this.#components;
    const isDoubted = hasStatus(state, SUSPECTED) || hasStatus(state, DEAD);
    if (isDoubted && this.#vouched.has(this.#list.nameOf(member))) {
      this.#change(member, stateOf(incarnationOf(state), VOUCHED), null);
      return;
    }
    const isSaturated = incarnationOf(state) === incarnationOf(STATE_MAX);
    if (isSaturated && state <= this.stateOf(member)) return;
    const isFirst = this.stateOf(member) === UNKNOWN && state === FIRST_ALIVE;
    // In a large cluster, do not gossip a member's initial state, because the table exchange
    // spreads it with fewer messages.
    const isNews = !isFirst || this.#list.size <= limits.gossipPage;
    this.#set(member, state);
    suspicions.end(member);
    if (hasStatus(state, SUSPECTED)) {
      suspicions.start(member, this.nowMs);
      if (witness !== null) suspicions.addWitness(member, witness);
      if (witness !== this.#self) this.#newSuspects.push(member);
    }
    if (isNews) updateQueue.add({ member, state, witness });
  }

  #set(member: number, state: number): void {
    const before = this.stateOf(member);
    assert(state > before, 'a state never goes back');
    this.#count(member, state);
    const { emit } = this.#components;
    const name = this.#list.nameOf(member);
    if (isPresent(state)) {
      if (!isPresent(before)) emit({ type: 'memberAlive', member: name });
    } else if (isPresent(before) || before === UNKNOWN)
      emit({ type: hasStatus(state, LEFT) ? 'memberLeft' : 'memberDead', member: name });
  }

  #count(member: number, state: number): void {
    const before = this.stateOf(member);
    if (before === UNKNOWN) {
      this.#unknownCount -= 1;
      this.#known[member >> 3] = (this.#known[member >> 3] ?? 0) | (1 << (member & 7));
    }
    this.#presentCount += Number(isPresent(state)) - Number(isPresent(before));
    this.#states[member] = state;
  }
}
