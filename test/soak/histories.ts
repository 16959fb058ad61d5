/**
 * Fills the histories that have a limit, so that a heap which grows afterwards has a leak. The
 * rounds of a soak run would take days to fill them.
 */
import { limits } from '../../src/core/base/limits/limits.ts';
import { serviceSchema } from '../../src/core/model/spec/service.ts';
import { taskLimits } from '../../src/features/tasks/core/limits.ts';
import type { Deployment } from '../rig/deployment.ts';
import { LOGS, RESTARTED, waitFor } from './tree.ts';

const BATCH = 50;
/** Below `limits.backlogRequests`. */
const LANES = 5;
const LABEL_LENGTH = 60;
const NAME = 'filler';
const PROGRAM = {
  runtime: 'process' as const,
  command: ['sleep', '1000000'],
  resources: { cpu: 0.01, memory: '16Mi' },
};

interface History {
  readonly name: string;
  /** The calls of `add` that fill it. */
  readonly steps: number;
  add(site: Deployment, log: string, step: number): Promise<void>;
}

const HISTORIES: readonly History[] = [
  {
    name: 'the audit trail',
    // A record has the old and the new value of each label.
    steps: limits.auditLength / (2 * limits.auditFields * LABEL_LENGTH),
    async add(site, log, step) {
      const value = String(step).padStart(LABEL_LENGTH, '0');
      const labels = Array.from({ length: limits.auditFields }, (_, at) => [`l${at}`, value]);
      await apply(site, log, 0, Object.fromEntries(labels));
    },
  },
  {
    name: 'the results of runs, and the remembered requests',
    steps: taskLimits.taskResults / BATCH,
    async add(site, log, step) {
      const { runs } = site.api(log);
      const spec = { ...PROGRAM, resources: { cpu: 64, memory: '16Mi' } }; // fits no node
      const ids = Array.from({ length: BATCH }, (_, at) => `${NAME}-${step}-${at}`);
      const batch = ids.map((id) => ({ id, name: NAME, spec }));
      await waitFor(site, 'the runs are submitted', () => runs.submit(batch));
      const cancelRest = async () => {
        for (let id = ids.pop(); id !== undefined; id = ids.pop())
          await waitFor(site, `${id} is cancelled`, () => runs.cancel(id));
      };
      await Promise.all(Array.from({ length: LANES }, cancelRest));
    },
  },
  {
    name: 'the decisions, events and spans',
    steps: limits.decisionRecords / BATCH,
    async add(site, log) {
      await apply(site, log, BATCH, {});
      await remove(site, log);
    },
  },
];

export async function fillHistories(
  site: Deployment,
  tell: (line: string) => void,
  signal: AbortSignal,
): Promise<void> {
  for (const log of LOGS.filter((name) => !RESTARTED.includes(name)))
    for (const { add, name, steps } of HISTORIES) {
      tell(`${log}: filling ${name}`);
      for (let step = 0; step < steps; step++) {
        signal.throwIfAborted();
        await add(site, log, step);
      }
    }
}

async function apply(site: Deployment, log: string, replicas: number, labels: object) {
  const service = serviceSchema.parse({
    apiVersion: 'tendril/v1',
    kind: 'Service',
    metadata: { name: NAME, labels },
    spec: { ...PROGRAM, replicas },
  });
  const api = site.api(log);
  const [result] = await waitFor(site, `${log} accepts ${NAME}`, () =>
    api.apply([service], { dryRun: false }),
  );
  if (result?.effect === 'refused') throw new Error(JSON.stringify(result.error));
  if (replicas === 0) return;
  await waitFor(site, `${NAME} is placed`, async () => {
    const instances = await api.instances(NAME);
    return instances.filter(({ state }) => state !== 'REQUESTED').length === replicas;
  });
}

async function remove(site: Deployment, log: string): Promise<void> {
  const api = site.api(log);
  await api.deleteService(NAME);
  await waitFor(site, `${NAME} is gone`, async () =>
    (await api.services()).every(({ name }) => name !== NAME),
  );
}
