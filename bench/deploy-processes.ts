/**
 * Processes in a deployment of three levels: a root and two clusters of three nodes. Each node is a
 * process with real links. A time begins when the request or the signal is sent. It ends when a
 * watch of the root's API shows the new state.
 */
import type { Deployment } from '../test/rig/deployment.ts';
import { type BenchContext, type Figure, figure, p95 } from './bench.ts';
import { InstanceWatch } from './instance-watch.ts';
import { withDeployment } from './with-deployment.ts';

const SERVICES = 30;
const WARM_UP = 5;
const NODE_LOSSES = 5;

export function measureProcesses({ logProgress }: BenchContext): Promise<readonly Figure[]> {
  return withDeployment(
    { clusters: { garching: 3, potsdam: 3 }, cpu: '16', memory: '16Gi' },
    async (deployment) => {
      const watch = await InstanceWatch.open(deployment.api('root'));
      logProgress(`deploys ${SERVICES} services, one after the other`);
      const services = Array.from({ length: WARM_UP + SERVICES }, (_, index) => `service-${index}`);
      const deployMs: number[] = [];
      for (const service of services)
        deployMs.push(await measureDeploy(deployment, watch, service));
      logProgress('kills their processes, one after the other');
      const restartMs: number[] = [];
      for (const service of services)
        restartMs.push(await measureRestart(deployment, watch, service));
      for (const service of services) await deployment.api('root').deleteService(service);
      for (const service of services) await watch.untilDeleted(service);
      const crashMs: number[] = [];
      const silenceMs: number[] = [];
      for (let run = 0; run < NODE_LOSSES; run++) {
        logProgress(`loss of a node: run ${run + 1} of ${NODE_LOSSES}`);
        crashMs.push(await measureNodeLoss(deployment, watch, `killed-${run}`, 'killed'));
        silenceMs.push(await measureNodeLoss(deployment, watch, `silent-${run}`, 'silent'));
      }
      const warmDeployMs = deployMs.slice(WARM_UP);
      return [
        figure(
          {
            name: 'request to RUNNING, root → cluster → node',
            unit: 'ms',
            goal: { atMost: 100 },
          },
          warmDeployMs,
        ),
        figure({ name: 'request to RUNNING, 95th percentile', unit: 'ms' }, warmDeployMs, p95),
        figure(
          { name: 'killed process to running again', unit: 'ms', goal: { atMost: 150 } },
          restartMs.slice(WARM_UP),
        ),
        figure(
          { name: 'killed process to running again, 95th percentile', unit: 'ms' },
          restartMs.slice(WARM_UP),
          p95,
        ),
        figure(
          {
            name: 'node killed to replacement RUNNING',
            unit: 's',
            goal: { atMost: 5 },
          },
          crashMs.map((ms) => ms / 1_000),
        ),
        figure(
          {
            name: 'silent node, connections open, to replacement RUNNING',
            unit: 's',
            goal: { atMost: 5 },
          },
          silenceMs.map((ms) => ms / 1_000),
        ),
      ];
    },
  );
}

async function measureDeploy(
  deployment: Deployment,
  watch: InstanceWatch,
  service: string,
): Promise<number> {
  const startMs = performance.now();
  const running = watch.untilRunning(service, 1);
  await deployment.apply('root', service);
  return (await running) - startMs;
}

async function measureRestart(
  deployment: Deployment,
  watch: InstanceWatch,
  service: string,
): Promise<number> {
  const [before] = watch.instancesOf(service);
  const target = deployment
    .instanceProcesses()
    .find(({ instance }) => instance.startsWith(before?.id ?? '?'));
  if (!before || !target) throw new Error(`no process of ${service}`);
  const restarted = watch.until('running again', service, (instances) =>
    instances.some(({ state, restarts }) => state === 'RUNNING' && restarts > before.restarts),
  );
  const startMs = performance.now();
  process.kill(target.pid, 'SIGKILL');
  return (await restarted) - startMs;
}

/** Uses the default timeouts. At the end the node runs again and the service is deleted. */
async function measureNodeLoss(
  deployment: Deployment,
  watch: InstanceWatch,
  service: string,
  failure: 'killed' | 'silent',
): Promise<number> {
  await deployment.apply('root', service);
  await watch.untilRunning(service, 1);
  const [before] = watch.instancesOf(service);
  const lostNode = before?.node ?? '';
  const node = deployment.node(lostNode.slice(lostNode.lastIndexOf('/') + 1));
  const replaced = watch.until('a replacement', service, (instances) =>
    instances.some(
      ({ state, node: newNode }) => state === 'RUNNING' && newNode !== lostNode && newNode !== '',
    ),
  );
  const startMs = performance.now();
  if (failure === 'silent') node.freeze();
  else await node.powerCut();
  const durationMs = (await replaced) - startMs;
  if (failure === 'silent') node.thaw();
  else await node.start();
  await deployment.api('root').deleteService(service);
  await watch.untilDeleted(service);
  return durationMs;
}
