/** The linearizable model of a service, and faulty reads that the simulation has to find. */
import { expect, it } from 'vitest';
import { refused } from '../../src/core/base/result.ts';
import type { ErrorCode } from '../../src/core/model/errors.ts';
import type { RequestOutcome } from '../../src/core/model/requests.ts';
import type { RequestResult } from '../../src/core/orchestrator/state/changes.ts';
import { deploymentKnobsOf } from '../../src/sim/deployment/deployment-knobs.ts';
import { runDeployment } from '../../src/sim/deployment/deployment-run.ts';
import { type ReadDesiredReplicas, readApplied } from '../../src/sim/deployment/service-reader.ts';
import {
  type DesiredReplicas,
  type ServiceChange,
  type ServiceOp,
  serviceModel,
} from '../../src/sim/service-model.ts';

const SEEDS = [1, 2, 3];

const done = (effect: RequestOutcome['effect']): RequestResult => ({
  ok: true,
  value: { effect, name: 'web' },
});
const refusal = (code: ErrorCode): RequestResult => refused({ code, what: 'web', details: [] });
const changeOp = (change: ServiceChange, answer: RequestResult | null): ServiceOp => ({
  kind: 'change',
  change,
  answer,
});
const apply = (replicas: number) => ({ kind: 'apply', replicas }) as const;
const scale = (replicas: number) => ({ kind: 'scale', replicas }) as const;
const remove = { kind: 'delete' } as const;

const STEPS: readonly [string, DesiredReplicas, ServiceOp, readonly DesiredReplicas[]][] = [
  ['created', null, changeOp(apply(2), done('created')), [2]],
  ['created twice', 2, changeOp(apply(2), done('created')), []],
  ['scaled', 2, changeOp(scale(3), done('changed')), [3]],
  ['changed by scaling it to the same number', 3, changeOp(scale(3), done('changed')), []],
  ['unchanged', 3, changeOp(scale(3), done('unchanged')), [3]],
  ['unchanged with another number', 2, changeOp(scale(3), done('unchanged')), []],
  ['applied again with other settings', 3, changeOp(apply(3), done('changed')), [3]],
  ['deleted', 3, changeOp(remove, done('deleted')), [null]],
  ['not found, but exists', 3, changeOp(scale(1), refusal('not_found')), []],
  ['not found', null, changeOp(scale(1), refusal('not_found')), [null]],
  ['in conflict with one being deleted', null, changeOp(apply(1), refusal('conflict')), []],
  ['refused', 3, changeOp(apply(9), refusal('limit_reached')), [3]],
  ['scaled without an answer', 2, changeOp(scale(5), null), [5]],
  ['missing, and scaled without an answer', null, changeOp(scale(5), null), [null]],
  ['read', 2, { kind: 'read', replicas: 2 }, [2]],
  ['read with another number', 2, { kind: 'read', replicas: null }, []],
];

it.each(STEPS)('a service is %s', (_, state, op, after) => {
  expect(serviceModel.step(state, op)).toEqual(after);
});

/** Reads a copy that is updated with every fourth read only. */
function readStaleCopy(): ReadDesiredReplicas {
  const copies = new Map<string, { replicas: DesiredReplicas | undefined; reads: number }>();
  return async (orchestrator, service) => {
    const copy = copies.get(service);
    if (copy && ++copy.reads % 4 !== 0) return copy.replicas;
    const replicas = await readApplied(orchestrator, service);
    copies.set(service, { replicas, reads: 0 });
    return replicas;
  };
}

/** Takes a service without replicas for no service. */
const readEmptyAsNone: ReadDesiredReplicas = async (orchestrator, service) => {
  const replicas = await readApplied(orchestrator, service);
  return replicas === 0 ? null : replicas;
};

it.each([
  ['a read is served from a stale copy', readStaleCopy],
  ['a read takes a service without replicas for no service', () => readEmptyAsNone],
])('the simulation finds that %s', async (_, newRead) => {
  for (const seed of SEEDS)
    await expect(runDeployment(deploymentKnobsOf(seed), null, newRead())).rejects.toThrow(
      /not linearizable/,
    );
});
