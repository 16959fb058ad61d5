/** Five shops that run the application `shop`, which is released in three waves. */
import { createHash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Deployment, startDeployment } from './deployment.ts';

const RINGS = { lab: 'test', graz: 'early', linz: 'early', ulm: 'late', bonn: 'late' };
const WAVES = [
  { name: 'test', sites: 'ring=test', soak: '5s' },
  { name: 'early', sites: 'ring=early', approval: 'manual' },
  { name: 'shops' },
];

/** The window of linz opens in five hours, and bonn is pinned to version 1. */
export async function startWaveShops(): Promise<Deployment> {
  const fleet = await startDeployment();
  try {
    const hourIn = (hours: number) =>
      `${new Date(Date.now() + hours * 3_600_000).toISOString().slice(11, 13)}:00`;
    const closed = { timeZone: 'UTC', maintenanceWindows: [{ from: hourIn(5), to: hourIn(7) }] };
    const sites = Object.entries(RINGS).map(([name, ring]) => ({
      kind: 'Site',
      metadata: { name, labels: { ring } },
      spec: name === 'linz' ? closed : {},
    }));
    await Promise.all(Object.keys(RINGS).map((name) => fleet.addOrchestrator(name, 'root', true)));
    await runAtRoot(fleet, `apply -f ${await writeManifests(fleet, sites)}`);
    await runAtRoot(fleet, `apply -f ${await writeRelease(fleet, 'Open the shops')} --wait`);
    await runAtRoot(fleet, 'rollout pin shop --site bonn --version 1');
    return fleet;
  } catch (error) {
    await fleet.abandon();
    throw error;
  }
}

/** Releases version 2 until only the window of linz delays it. Returns the last output. */
export async function reachSecondWave(fleet: Deployment): Promise<string> {
  await runAtRoot(fleet, `apply -f ${await writeRelease(fleet, 'Add vouchers')} --wait`, 7);
  return runAtRoot(fleet, 'rollout promote shop --wait', 7);
}

/** Returns the path of the file. */
export function writeRelease(fleet: Deployment, subject: string, script = 'exec sleep 1000000') {
  const commit = { id: createHash('sha1').update(subject).digest('hex'), author: 'Ada', subject };
  const till = {
    runtime: 'process',
    command: ['sh', '-c', `${script} # ${subject}`],
    replicas: 'per-site',
    update: { provenAfter: '3s', maxFailures: 2 },
  };
  return writeManifests(fleet, [
    {
      kind: 'Application',
      metadata: { name: 'shop' },
      spec: { commit, rollout: { waves: WAVES } },
    },
    { kind: 'Service', metadata: { name: 'till' }, spec: till },
  ]);
}

async function writeManifests(fleet: Deployment, manifests: readonly object[]): Promise<string> {
  const path = join(fleet.directory, 'shop.yaml');
  const documents = manifests.map((one) => JSON.stringify({ apiVersion: 'tendril/v1', ...one }));
  await writeFile(path, documents.join('\n---\n'));
  return path;
}

/** Returns the standard error, and throws if the exit code is not the expected one. */
export async function runAtRoot(fleet: Deployment, line: string, expected = 0): Promise<string> {
  const { exitCode, stderr, stdout } = await fleet.cli('--context', 'root', ...line.split(' '));
  if (exitCode !== expected) throw new Error(`${line}: exit code ${exitCode}\n${stdout}${stderr}`);
  return stderr;
}
