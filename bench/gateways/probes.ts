/**
 * Runs inside `tendril up`, and records the times of requests, messages and writes. The probes wrap
 * methods of the real classes, so the program itself contains no code for this benchmark.
 */
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LevelRaftStorage } from '../../src/adapters/level/raft-storage.ts';
import { decodeFrame } from '../../src/adapters/peer/frames.ts';
import { WebSocketPeerLink } from '../../src/adapters/peer/web-socket-peer-link.ts';
import { Agent } from '../../src/core/agent/agent.ts';
import { must } from '../../src/core/base/assert.ts';
import { Orchestrator } from '../../src/core/orchestrator/orchestrator.ts';
import { decodeCommand } from '../../src/core/orchestrator/state/commands.ts';
import type { PeerMessage } from '../../src/core/raft/messages.ts';
import { RequestRouter } from '../../src/drivers/replica/request-router.ts';
import { HttpRouting } from '../../src/server/orchestrator/http-routing.ts';
import { Placer } from '../../src/services/scheduling/core/placer.ts';
import { monotonicMs } from '../monotonic-clock.ts';
import { findRequestId, type RequestStep, type TraceEvent, UNSTARTED_SUFFIX } from './trace.ts';

/** Frames and entries are decoded when the trace is saved, to keep that out of the measurement. */
const records: (() => TraceEvent | readonly TraceEvent[])[] = [];
let leadership = { leads: false, term: 0 };
let quietMs: number | undefined;

probeRequests();
probeDecisions();
probeLog();
process.on('SIGUSR2', () => {
  quietMs = Number(process.env.BENCH_QUIET_MS);
  const path = join(must(process.env.BENCH_TRACES, 'a folder for traces'), String(process.pid));
  writeFileSync(`${path}.new`, JSON.stringify(records.splice(0).flatMap((decode) => decode())));
  renameSync(`${path}.new`, path);
});

/** The default applies until the first trace, because a shorter period stalls joining voters. */
export function chooseQuietMs(defaultMs: number): number {
  return quietMs ?? defaultMs;
}

function recordStep(what: RequestStep, name: string | undefined): void {
  const [atMs, id] = [monotonicMs(), findRequestId(name)];
  if (id !== undefined) records.push(() => ({ atMs, what, id, term: 0, index: 0 }));
}

function probeRequests(): void {
  const { handle } = HttpRouting.prototype;
  const { route, ensureLeader } = RequestRouter.prototype;
  // `handle` calls the router synchronously, so the router's probes can read the request's key.
  let currentKey: string | undefined;
  HttpRouting.prototype.handle = function (request, response) {
    currentKey = String(request.headers['idempotency-key']);
    recordStep('received', currentKey);
    handle.call(this, request, response);
    currentKey = undefined;
  };
  RequestRouter.prototype.route = function (request) {
    const key = currentKey;
    const serve = (): void => {
      recordStep('parsing', key);
      request.serve();
    };
    return route.call(this, { ...request, serve });
  };
  RequestRouter.prototype.ensureLeader = function () {
    recordStep('leadershipRequested', currentKey);
    return ensureLeader.call(this);
  };
}

function probeDecisions(): void {
  const { step } = Orchestrator.prototype;
  Orchestrator.prototype.step = function (nowMs, input) {
    if (input.type === 'leadershipChanged') leadership = input.leadership;
    else if (input.type === 'requestReceived') recordStep('parsed', input.idempotencyKey);
    else if (input.type === 'entryCommitted' && input.proposal !== undefined)
      recordCommit(input.data, input.index);
    return step.call(this, nowMs, input);
  };
  const { findPlace } = Placer.prototype;
  Placer.prototype.findPlace = function (spec, request) {
    // Other replicas place instances only as a dry run.
    const service = leadership.leads ? request.service : undefined;
    recordStep('choosing', service);
    const found = findPlace.call(this, spec, request);
    recordStep('chosen', service);
    return found;
  };
  const { step: agentStep } = Agent.prototype;
  Agent.prototype.step = function (nowMs, input) {
    if (input.type !== 'uplinkMessageReceived') return agentStep.call(this, nowMs, input);
    for (const { service } of input.message.set) recordStep('assigned', service);
    const set = input.message.set.filter(({ service }) => !service.endsWith(UNSTARTED_SUFFIX));
    return agentStep.call(this, nowMs, { ...input, message: { ...input.message, set } });
  };
}

function recordCommit(data: string, index: number): void {
  const [atMs, { term }] = [monotonicMs(), leadership];
  records.push(() => {
    const { command } = decodeCommand(data);
    return (command.type === 'decide' ? command.decisions : []).flatMap((decision) => {
      if ((decision.do !== 'create' && decision.do !== 'place') || !decision.child) return [];
      const id = findRequestId(decision.do === 'create' ? decision.service : decision.instance);
      return id === undefined ? [] : { atMs, what: 'committed' as const, id, term, index };
    });
  });
}

function probeLog(): void {
  const { open, send } = WebSocketPeerLink.prototype;
  WebSocketPeerLink.prototype.send = function (peer, frame) {
    recordFrame('sent', peer, frame);
    send.call(this, peer, frame);
  };
  WebSocketPeerLink.prototype.open = function (listener) {
    const received = (peer: string, frame: Uint8Array): void => {
      recordFrame('delivered', peer, frame);
      listener.received(peer, frame);
    };
    open.call(this, { ...listener, received });
  };
  const { persist } = LevelRaftStorage.prototype;
  LevelRaftStorage.prototype.persist = async function (hard, entries) {
    const [startedAtMs, from = 0, to = 0] = [
      monotonicMs(),
      entries[0]?.index,
      entries.at(-1)?.index,
    ];
    await persist.call(this, hard, entries);
    const atMs = monotonicMs();
    records.push(() => ({ atMs, what: 'written', startedAtMs, from, to }));
  };
}

function recordFrame(what: 'sent' | 'delivered', peer: string, frame: Uint8Array): void {
  const [atMs, copy] = [monotonicMs(), Buffer.from(frame)];
  records.push(() => {
    const message = must(decodeFrame(copy), 'a valid frame');
    const { type, term } = message;
    return { atMs, what, peer, type, term, index: lastIndexOf(message) };
  });
}

function lastIndexOf(message: PeerMessage): number | null {
  if (message.type === 'append')
    return message.entries.length === 0 ? null : message.previousIndex + message.entries.length;
  if (message.type === 'appendResponse') return message.success ? message.index : null;
  return null;
}
