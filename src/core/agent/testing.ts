/** A node for tests of the agent. */
import type {
  Assignment,
  DesiredMessage,
  Hello,
  Report,
  SentAssignment,
} from '../model/messages/messages.ts';
import { serviceSpecSchema } from '../model/spec/service.ts';
import { Agent, type AgentInit } from './agent.ts';
import type { AgentEffect, AgentInput, RecoveredInstance } from './contract.ts';
import type { StoredAssignments } from './stored-assignments.ts';

export const testNodeInit: AgentInit = {
  name: 'n1',
  software: 'test',
  architecture: 'amd64',
  runtimes: ['process'],
  labels: {},
  position: undefined,
  total: { cpuMilli: 1_000, memoryBytes: 2 ** 30, diskBytes: 16 * 2 ** 30 },
  random: { next: () => 0 },
};

/**
 * An agent with a disk that saves at once. The tests themselves report the outcomes of the other
 * effects.
 */
export class TestNode {
  readonly core: Agent;
  nowMs = 1_000_000;
  saved: StoredAssignments | null = null;
  effects: AgentEffect[] = [];
  isDiskWritable = true;
  readonly #unwritten: StoredAssignments[] = [];
  #version = 0;

  constructor(
    saved: StoredAssignments | null = null,
    found: readonly RecoveredInstance[] = [],
    unready: ReadonlySet<string> = new Set(),
    init: Partial<AgentInit> = {},
  ) {
    this.core = new Agent({ ...testNodeInit, ...init });
    this.saved = saved;
    this.step({ type: 'restored', saved, found, unready });
  }

  step(input: AgentInput): void {
    const inputs = [input];
    for (let next = inputs.shift(); next !== undefined; next = inputs.shift()) {
      for (const effect of this.core.step(this.nowMs, next)) {
        this.effects.push(effect);
        if (effect.type !== 'saveAssignments') continue;
        this.#unwritten.push(effect.stored);
        if (this.isDiskWritable) inputs.push(...this.#written());
      }
    }
  }

  /** The disk is writable again. */
  write(): void {
    this.isDiskWritable = true;
    for (const input of this.#written()) this.step(input);
  }

  #written(): AgentInput[] {
    return this.#unwritten.splice(0).map((assignments) => {
      this.saved = assignments;
      return { type: 'assignmentsSaved', epoch: assignments.epoch, version: assignments.version };
    });
  }

  connect(): void {
    this.step({ type: 'uplinkOpened', session: 's' });
  }

  want(
    set: readonly SentAssignment[],
    unset: readonly string[] = [],
    more: Partial<DesiredMessage> = {},
  ): void {
    const from = this.#version;
    this.#version += 1;
    const message = {
      type: 'desired',
      session: 's',
      epoch: 'e',
      from,
      to: this.#version,
      more: false,
      heartbeatMs: 1_000,
    } as const;
    this.step({
      type: 'uplinkMessageReceived',
      message: { ...message, set: [...set], unset: [...unset], ...more },
    });
  }

  pass(ms: number): void {
    this.nowMs += ms;
    this.step({ type: 'timePassed' });
  }

  started(id: string): void {
    this.step({ type: 'instanceStarted', id, endpoints: [] });
  }

  /** The effects of this type since the last call of `clearEffects`. */
  effectsOf(type: AgentEffect['type']): AgentEffect[] {
    return this.effects.filter((effect) => effect.type === type);
  }

  clearEffects(): void {
    this.effects = [];
  }

  sentMessages(): (Hello | Report)[] {
    return this.effects.flatMap((effect) =>
      effect.type === 'sendToParent' ? [effect.message] : [],
    );
  }

  stateOf(id: string): string {
    return this.core.reports.get(id)?.state ?? 'none';
  }
}

export function assignment(id: string, more: Record<string, unknown> = {}): Assignment {
  return {
    id,
    service: 'web',
    spec: serviceSpecSchema.parse({ runtime: 'process', command: ['web'], ...more }),
  };
}
