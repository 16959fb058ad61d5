/** A fleet of commit 03d7791, with data format 2, set up by that commit's own command line. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { readRecorded } from '../formats/recorded.ts';
import type { Deployment } from '../rig/deployment.ts';
import { buildCommit } from '../rig/earlier-release.ts';
import { PROGRAM, SERIAL_FLAGS, TendrilProcess } from '../rig/tendril-process.ts';
import {
  addOrchestrator,
  copyAtPowerCut,
  createDeployment,
  pack,
  run,
  WAIT_MS,
} from './recordings.ts';

export const FORMAT_2_COMMIT = '03d7791';
const CAPACITY = ['--cpu', '2', '--memory', '2Gi'];

/** ulm is one box. graz has the worker graz-1, and is the only orchestrator without a snapshot. */
export const ORCHESTRATORS = [
  { name: 'root', parent: null },
  { name: 'ulm', parent: 'root' },
  { name: 'graz', parent: 'root' },
];

export function manifest(kind: string, name: string, spec: object, namespace?: string): object {
  return { apiVersion: 'tendril/v1', kind, metadata: { name, namespace }, spec };
}

/** Each start adds a line to the file `starts` in its volume. It fails with the currency `bad`. */
export function service(name: string, spec: object): object {
  const line = '$RELEASE $CURRENCY $KEY $(cat prices)';
  const script = `[ "$CURRENCY" != bad ] && echo "${line}" >> data/starts && exec sleep 1000000`;
  return manifest('Service', name, {
    runtime: 'process',
    command: ['sh', '-c', script],
    resources: { cpu: 0.1, memory: '32Mi' },
    update: { provenAfter: '1s', deadline: '20s' },
    env: { RELEASE: '1' },
    configs: [{ name: 'till' }],
    secrets: [{ name: 'payment' }],
    artifacts: [{ name: 'prices', path: 'prices' }],
    volumes: [{ name: 'data', path: 'data' }],
    ...spec,
  });
}

export const till = (RELEASE: string) =>
  service('till', { replicas: 'per-cluster', env: { RELEASE } });

export const SETTINGS = [
  manifest('Config', 'till', { data: { CURRENCY: 'EUR' } }),
  manifest('Secret', 'payment', { data: { KEY: 'key' } }),
  manifest('Namespace', 'blog', { quota: { instances: 3 } }),
  manifest('Config', 'theme', { data: { COLOUR: 'red' } }, 'blog'),
  manifest('Role', 'on-call', { permissions: ['services.read'] }),
  manifest('Alert', 'away', { metric: 'silent', for: '2m' }),
  manifest('CleanupPolicy', 'default', { images: '7d' }),
  manifest('Queue', 'nightly', {}),
  manifest('Task', 'report', {
    runtime: 'process',
    command: ['true'],
    schedule: { cron: '0 3 29 2 *' },
  }),
];

export function applyAll(fleet: Deployment, documents: object[], flags = '', context = 'root') {
  const text = documents.map((one) => JSON.stringify(one)).join('\n---\n');
  writeFileSync(join(fleet.directory, 'manifest.yaml'), text);
  return run(fleet, `apply -f manifest.yaml ${flags}`.trim(), context);
}

/** It runs only once every node follows the root again. */
export function applyProbe(fleet: Deployment, replicas: number | string = 'per-site') {
  const spec = { runtime: 'process', command: ['sleep', '1d'], replicas };
  return applyAll(fleet, [manifest('Service', 'probe', spec)], '--wait');
}

/** Starts this checkout on the node's data directory. */
export async function switchTo(node: TendrilProcess): Promise<void> {
  await node.kill();
  node.program = PROGRAM;
  await node.start(SERIAL_FLAGS);
}

/** `volume` is a node and an owner, such as `ulm/till.1`. */
export function readStarts({ directory }: Deployment, volume: string): string[] {
  const path = join(directory, volume.replace('/', '/volumes/'), 'data/starts');
  return readFileSync(path, 'utf8').trimEnd().split('\n');
}

export function addWorker(fleet: Deployment, flags: string[] = [], program?: string) {
  const [name, url] = ['graz-1', `https://127.0.0.1:${fleet.node('graz').port}`];
  const directory = join(fleet.directory, name);
  const firstFlags = ['--join', url, ...flags];
  const init = { name, program, directory, port: null, link: null, place: undefined };
  const node = new TendrilProcess({ ...init, firstFlags, flags: [], env: fleet.env });
  fleet.processes.set(name, node);
  return node;
}

/** Has no nodes. Its command line is the old one, and `program` is for its nodes. */
export async function createOldFleet(env: NodeJS.ProcessEnv = {}) {
  const { program: cliProgram } = await buildCommit(FORMAT_2_COMMIT);
  const fleet = await createDeployment(() => ({ cliProgram, env }));
  // The rig gives each new node a flag that this commit does not have.
  const program = join(fleet.directory, 'old.mjs');
  const script = `const at = process.argv.indexOf('--serial-from');
if (at > 0) process.argv.splice(at, 2);
await import('${cliProgram}');`;
  writeFileSync(program, script);
  return { fleet, program };
}

/** Call `abandon` on the result. */
export async function startOldFleet(): Promise<Deployment> {
  const { fleet, program } = await createOldFleet();
  const token = async (role: string, at: string) => [
    '--token',
    (await run(fleet, `token create --role ${role}`, at)).trim(),
  ];
  try {
    for (const node of ORCHESTRATORS) {
      const flags = ['--name', node.name, ...(node.name === 'ulm' ? CAPACITY : ['--no-worker'])];
      if (node.parent) flags.push(...(await token('cluster', node.parent)));
      await (await addOrchestrator(fleet, node, { flags, program })).start();
    }
    const joining = ['--name', 'graz-1', ...CAPACITY, ...(await token('worker', 'graz'))];
    await addWorker(fleet, joining, program).start();
    await declare(fleet);
    return fleet;
  } catch (error) {
    await fleet.abandon();
    throw error;
  }
}

async function declare(fleet: Deployment): Promise<void> {
  const atGraz = { placement: { cluster: 'graz' } };
  const ledgerConfig = (CURRENCY: string) => manifest('Config', 'ledger', { data: { CURRENCY } });
  writeFileSync(join(fleet.directory, 'prices'), 'tea=3');
  await run(fleet, 'artifact put prices prices');
  await run(fleet, 'object set menu prices');
  await applyAll(fleet, [...SETTINGS, ledgerConfig('CHF')]);
  const ledger = service('ledger', { ...atGraz, configs: [{ name: 'ledger' }] });
  await applyAll(fleet, [till('1'), ledger, service('archive', atGraz)], '--wait');
  const token = await run(fleet, 'user create sam --role on-call');
  writeFileSync(join(fleet.directory, 'sam.token'), /tdl1\.\S+/.exec(token)?.[0] ?? '');
  for (const name of ['root', 'ulm']) await forceSnapshot(fleet, name);

  await applyAll(fleet, [till('2')], '--wait');
  await applyAll(fleet, [till('3')], '--wait');
  await run(fleet, 'rollback till --wait');
  await applyAll(fleet, [ledgerConfig('bad')]);
  await fleet.until(
    'the ledger has been rolled back',
    () => readStarts(fleet, 'graz-1/ledger.1').length === 2,
    WAIT_MS,
  );
  await run(fleet, 'delete service archive --wait');
  await run(fleet, 'user create kim --role viewer');
  const local = { runtime: 'process', command: ['sleep', '1000000'], replicas: 2 };
  await applyAll(fleet, [manifest('Service', 'local', local)], '--wait', 'ulm');
  expect(readStarts(fleet, 'ulm/till.1').at(-1)).toBe('2 EUR key tea=3');
}

/** An orchestrator takes a snapshot after 8 MiB of entries. These compress to almost nothing. */
export async function forceSnapshot(fleet: Deployment, orchestrator: string): Promise<void> {
  const names = ['a', 'b', 'c', 'd'].map((letter) => `ballast-${letter}`);
  for (const filler of 'rstuvwxyz') {
    const data = { A: filler.repeat(125_000), B: filler.repeat(125_000) };
    const configs = names.map((name) => manifest('Config', name, { data }));
    await applyAll(fleet, configs, '', orchestrator);
  }
  await run(fleet, `delete configs ${names.join(' ')}`, orchestrator);
}

/** The disks of that fleet after a power cut, and the contexts of its command line. */
export function readOldFleet(): Promise<Buffer> {
  return readRecorded('format-2.tar.gz', async () => {
    const fleet = await startOldFleet();
    try {
      return pack(await copyAtPowerCut(fleet, ['config.yaml', 'sam.token']));
    } finally {
      await fleet.abandon();
    }
  });
}
