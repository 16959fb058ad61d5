import { summaryOfNode } from '../../capacity/summaries.ts';
import type { Leadership } from '../../model/messages/leadership.ts';
import type { NodeUse } from '../../model/messages/node-use.ts';
import type { ClientRequest } from '../../model/requests.ts';
import type { OrchestratorEffect, OrchestratorInput } from '../contract.ts';
import { Orchestrator } from '../orchestrator.ts';
import { type Command, encodeCommand } from '../state/commands.ts';
import { testInit } from './init.ts';

const TICK_MS = 500;
const SELF = { id: 'b', name: 'b', url: 'https://b:7443', publicKeyFingerprint: 'b' };
export const NOBODY: Leadership = { leads: false, term: 1, leader: null };

/** Replica b, whose proposals are committed at once. */
export class OnDemandReplica {
  readonly core = new Orchestrator(testInit({ leading: 'on-demand', replica: SELF }));
  nowMs = 1_000;
  readonly effects: OrchestratorEffect[] = [];
  #index = 0;

  take(input: OrchestratorInput): void {
    for (const effect of this.core.step(this.nowMs, input)) {
      this.effects.push(effect);
      if (effect.type === 'propose') this.#commit(effect.data, effect.proposal);
    }
  }

  #commit(data: string, proposal?: number): void {
    this.#index += 1;
    this.take({ type: 'entryCommitted', index: this.#index, data, proposal });
  }

  given(...commands: readonly Command[]): void {
    for (const command of commands) this.#commit(encodeCommand({ atMs: this.nowMs, command }));
  }

  pass(ms: number): void {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      this.nowMs += TICK_MS;
      this.take({ type: 'timePassed' });
    }
  }

  /** The child has its link here. */
  greets(child: string): void {
    const message = {
      type: 'hello',
      protocol: 1,
      session: 's',
      kind: 'node',
      software: 'test',
      epoch: 'e',
    } as const;
    const hello = { ...message, version: 0, summary: summaryOf(child), instances: [] };
    this.take({ type: 'childMessageReceived', child, message: hello });
  }

  /** With the first heartbeat. */
  reads(child: string, use: NodeUse): void {
    const report = { type: 'report', session: 's', sequence: 1, version: 0 } as const;
    const message = { ...report, changed: [], gone: [], use };
    this.take({ type: 'childMessageReceived', child, message });
  }

  hears(child: string, features?: Record<string, unknown>, heardAgoMs = 0): void {
    const summary = summaryOf(child);
    const one = {
      name: child,
      session: 's',
      software: 'test',
      protocol: 1,
      version: 0,
      summary,
      instances: [],
      runningForMs: {},
      heardAgoMs,
      ...(features && { features }),
    };
    this.take({ type: 'peerReported', peer: 'a', report: { load: 0, children: [one] } });
  }
}

function summaryOf(name: string) {
  const total = { cpuMilli: 1_000, memoryBytes: 2 ** 30, diskBytes: 0 };
  return summaryOfNode({
    name,
    total,
    free: total,
    load: 0,
    architecture: 'amd64',
    runtimes: ['process'],
    labels: {},
  });
}

export const request = (asked: ClientRequest): Command => ({ type: 'request', request: asked });
export const FOUNDED: readonly Command[] = [
  { type: 'initialise', epoch: 'e', name: 'edge' },
  request({
    type: 'createToken',
    id: 'w',
    secretHash: 'h',
    role: 'worker',
    expiresAtMs: null,
    uses: null,
  }),
];
export const JOINED = request({
  type: 'registerChild',
  name: 'n',
  kind: 'node',
  publicKeyFingerprint: 'n',
  tokenId: 'w',
  secretHash: 'h',
});
