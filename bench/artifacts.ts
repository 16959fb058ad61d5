/**
 * Artifacts: how long one file takes to six nodes in two clusters, and how much the root sends
 * (ADR 0030).
 */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { artifactKind } from '../src/features/artifacts/core/kind/kind.ts';
import type { ArtifactView } from '../src/features/artifacts/core/kind/schema.ts';
import type { Deployment } from '../test/rig/deployment.ts';
import { type Bench, figure, timeOf } from './bench.ts';
import { withDeployment } from './with-deployment.ts';

const RUNS = 3;
const NODES = 6;
const MEGABYTES = 100;

export const artifacts: Bench = {
  run: ({ logProgress }) =>
    withDeployment({ clusters: { munich: 3, garching: 3 } }, async (deployment) => {
      const seconds: number[] = [];
      const sent: number[] = [];
      const shares: number[] = [];
      for (let run = 1; run <= RUNS; run += 1) {
        logProgress(`run ${run} of ${RUNS}`);
        await send(deployment, randomBytes(MEGABYTES * 1_000_000));
        const before = writtenBytes(deployment.root.pid);
        const tookMs = await timeOf(() => startOnAllNodes(deployment));
        sent.push((writtenBytes(deployment.root.pid) - before) / 1_000_000);
        const copyMs = await timeOf(() => copyByCurl(deployment));
        seconds.push(tookMs / 1_000);
        shares.push(tookMs / copyMs);
        await deployment.api('root').deleteService('reader');
        await deployment.until('it is gone', () => hasNone(deployment), 30_000);
      }
      return [
        figure({ name: `${MEGABYTES} MB to ${NODES} instances that run`, unit: 's' }, seconds),
        figure(
          {
            name: 'the same, beside six copies by curl from the root',
            unit: '×',
            goal: { atMost: 1.5 },
          },
          shares,
        ),
        figure(
          { name: 'sent by the root', unit: 'MB', goal: { atMost: Math.round(2.05 * MEGABYTES) } },
          sent,
        ),
      ];
    }),
};

async function send(deployment: Deployment, bytes: Buffer): Promise<void> {
  const file = join(deployment.directory, 'model');
  await writeFile(file, bytes);
  const { exitCode, stderr } = await deployment.cli(
    ...['--context', 'root', 'artifact', 'put', 'model', file],
  );
  if (exitCode !== 0) throw new Error(stderr);
}

async function startOnAllNodes(deployment: Deployment): Promise<void> {
  await deployment.apply('root', 'reader', {
    replicas: NODES,
    artifacts: [{ name: 'model', path: 'model' }],
    resources: { cpu: 1.5 }, // so that each node runs one
  });
  await deployment.running('root', 'reader', NODES);
}

async function hasNone(deployment: Deployment): Promise<boolean> {
  return (await deployment.api('root').instances()).length === 0;
}

async function copyByCurl(deployment: Deployment): Promise<void> {
  const { server, token } = await deployment.target('root');
  const { spec } = (await deployment.api('root').resource(artifactKind, 'model')) as ArtifactView;
  const url = `${server}/v1/blobs/${spec.sha256}?bytes=${spec.bytes}&from=0`;
  const flags = ['-sfk', '-H', `Authorization: Bearer ${token}`, '-o'];
  const copies = Array.from({ length: NODES }, (_, at) =>
    promisify(execFile)('curl', [...flags, join(deployment.directory, `copy-${at}`), url]),
  );
  await Promise.all(copies);
}

/** To sockets and files: proc(5), io. */
function writtenBytes(pid: number): number {
  return Number(/^wchar: (\d+)$/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1]);
}
