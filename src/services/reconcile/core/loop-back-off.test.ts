import { expect, test } from 'vitest';
import { limits } from '../../../core/base/limits/limits.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import { apply } from '../../../core/orchestrator/state/apply.ts';
import type { Command } from '../../../core/orchestrator/state/commands.ts';
import { testInit } from '../../../core/orchestrator/testing/init.ts';
import { web } from '../../../core/orchestrator/testing/site.ts';
import { applicationRequest } from '../../applications/core/testing/manifests.ts';
import { Placer } from '../../scheduling/core/placer.ts';
import { LOOP_WARNING } from './loop-back-off.ts';
import { ReconcileQueue } from './reconcile-queue.ts';
import { ServiceDecider } from './service-decider.ts';

/** A leader whose log rejects every decision, so that each service with replicas is in a loop. */
function startLeader(first: ClientRequest) {
  const context = new OrchestratorContext(testInit());
  const { init, observations, state } = context;
  const queue = new ReconcileQueue(context, new Placer(state, observations, init));
  const decider = new ServiceDecider(context, queue, { takeSoleRequest: () => null });
  let nowMs = 1_000;
  const commit = (command: Command) => apply(state, { atMs: nowMs, command });
  const request = (one: ClientRequest) => commit({ type: 'request', request: one });
  const beginStep = () => {
    context.takeEffects();
    context.beginStep(nowMs);
    queue.touchAll();
  };
  /** Counts the rounds that the leader decides at once, up to 1,000. */
  const countRounds = (afterMs = 0) => {
    nowMs += afterMs;
    let rounds = 0;
    for (beginStep(); rounds < 1_000 && decider.decide(); beginStep(), rounds++)
      decider.roundCommitted();
    return rounds;
  };
  commit({ type: 'initialise', epoch: 'e', name: 'edge' });
  request(first);
  return { beginStep, context, countRounds, decider, request };
}

test('a loop gets one round for each back-off, and one warning', () => {
  const { context, countRounds } = startLeader(web({}));
  const waits = [0, limits.reconcileBackOffMs - 1, 1, limits.reconcileBackOffMs];
  expect(waits.map((ms) => countRounds(ms))).toEqual([100, 0, 1, 1]);
  expect(context.eventsAfter(0)).toMatchObject([{ subject: 'service/web', message: LOOP_WARNING }]);
});

test('a loop holds up the members of its application, and no other service', () => {
  const { countRounds, request } = startLeader(applicationRequest('shop', { db: {} }));
  countRounds();
  request(applicationRequest('shop', { db: {}, till: {} }));
  expect(countRounds()).toBe(0);
  request(web({}));
  expect(countRounds()).toBe(100);
});

test.each([{ env: { VERSION: '2' } }, { replicas: 3 }])('%j is new work', (change) => {
  const { countRounds, request } = startLeader(web({}));
  countRounds();
  request(web(change));
  expect(countRounds(limits.reconcileBackOffMs)).toBe(100);
});

test('a large service may take more rounds', () => {
  expect(startLeader(web({ replicas: 1_000 })).countRounds()).toBe(126);
});

test('dry runs and dropped rounds do not count', () => {
  const { beginStep, countRounds, decider } = startLeader(web({}));
  for (let attempt = 0; attempt < 200; attempt++) {
    beginStep();
    expect(decider.isAnyDue).toBe(true);
    decider.decide();
    decider.roundDropped();
  }
  expect(countRounds()).toBe(100);
});
