/**
 * Upgrades: how often the package crosses the slow link of each site (ADR 0045).
 *
 * A root has 20 sites, each with an orchestrator and three workers, and each worker runs an
 * instance. All are real processes on this machine. A proxy limits the link of each site to 10
 * Mbit/s, and counts its bytes in both directions. `tendril upgrade --max-parallel 2` brings a new
 * version to all of them. The bytes include TLS, the orders and the heartbeats, so a value below 2
 * means that the package has crossed once. `--sites 3` makes the deployment smaller.
 */
import { statSync } from 'node:fs';
import type { Deployment } from '../test/rig/deployment.ts';
import { buildPackage, changePackage } from '../test/rig/packages.ts';
import { type Bench, figure, timeOf } from './bench.ts';
import { withDeployment } from './with-deployment.ts';

const NODES = 3;
const BITS_PER_SECOND = 10_000_000;
const MAX_PARALLEL = 2;

export const upgrade: Bench = {
  run: ({ logProgress, sites }) =>
    withDeployment({ wires: true }, async (deployment) => {
      const names = Array.from({ length: sites }, (_, index) => `site${index + 1}`);
      for (const name of names) {
        logProgress(`starting ${name} of ${sites}`);
        await addSite(deployment, name);
      }
      await deployment.apply('root', 'web', { replicas: 'per-node' });
      await deployment.running('root', 'web', sites, 120_000);
      await deployment.until(
        'each node runs an instance',
        () => nodesWithInstances(deployment) === sites * NODES,
        120_000,
      );
      const tarball = await buildPackage('npm', deployment.directory);
      const file = await changePackage(tarball, { version: '9.0.0' });
      const processes = pidsOf(deployment);
      const before = names.map((name) => deployment.wire(name).bytes);

      logProgress(`upgrading ${deployment.processes.size} nodes`);
      const tookMs = await timeOf(() => upgradeAll(deployment, file));
      const { size } = statSync(file);
      const copies = names.map(
        (name, index) => (deployment.wire(name).bytes - (before[index] ?? 0)) / size,
      );
      const left = pidsOf(deployment);
      const changed = [...processes, ...left].filter((pid) => left.has(pid) !== processes.has(pid));
      return [
        figure(
          {
            name: `bytes on the busiest link of ${sites} sites, with orders and heartbeats`,
            unit: `× the package of ${(size / 1e6).toFixed(1)} MB`,
            goal: { atMost: 1.5 },
          },
          copies,
          (samples) => Math.max(...samples),
        ),
        figure(
          { name: 'processes of instances that ended or began', unit: '', goal: { atMost: 0 } },
          [changed.length],
        ),
        figure(
          {
            name: `time for ${deployment.processes.size} nodes, ${MAX_PARALLEL} at once`,
            unit: 's',
          },
          [tookMs / 1_000],
        ),
      ];
    }),
};

async function addSite(deployment: Deployment, name: string): Promise<void> {
  await deployment.addOrchestrator(name, 'root', false);
  deployment.wire(name).bytesPerSecond = BITS_PER_SECOND / 8;
  for (let number = 1; number <= NODES; number += 1)
    await deployment.addNode(`${name}-${number}`, name);
}

function nodesWithInstances(deployment: Deployment): number {
  return [...deployment.processes.values()].filter((node) => node.instances().length > 0).length;
}

function pidsOf(deployment: Deployment): Set<number> {
  return new Set(deployment.instanceProcesses().map(({ pid }) => pid));
}

async function upgradeAll(deployment: Deployment, file: string): Promise<void> {
  const flags = ['--file', file, '--max-parallel', String(MAX_PARALLEL)];
  const { exitCode, stderr, stdout } = await deployment.cli(
    '--context',
    'root',
    'upgrade',
    ...flags,
  );
  if (exitCode !== 0) throw new Error(stdout + stderr);
}
