/**
 * Packs the disks of a deployment as a power cut leaves them, and starts nodes on them again.
 * Nodes are controlled only by flags and commands, so that the same code drives every release.
 */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { expect } from 'vitest';
import { Deployment, type DeploymentOptions } from '../rig/deployment.ts';
import { freePort } from '../rig/free-port.ts';
import { TendrilProcess } from '../rig/tendril-process.ts';

export const WAIT_MS = 60_000;

/** Runs a command that has to succeed. */
export async function run(deployment: Deployment, line: string, context = 'root'): Promise<string> {
  const words = ['--context', context, ...line.split(' ')];
  const { exitCode, stderr, stdout } = await deployment.cli(...words);
  expect(exitCode, `${line}: ${stdout}${stderr}`).toBe(0);
  return stdout;
}

/** A deployment without nodes, in a new folder. Its nodes find no container engine. */
export async function createDeployment(
  optionsFor: (directory: string) => DeploymentOptions = () => ({}),
): Promise<Deployment> {
  const directory = await mkdtemp(join(tmpdir(), 'tendril-recorded-'));
  await chmod(directory, 0o755); // instances have users of their own
  const options = optionsFor(directory);
  const env = { DOCKER_HOST: `unix://${directory}/no-engine.sock`, ...options.env };
  return new Deployment(directory, { ...options, env });
}

export interface RecordedNode {
  readonly name: string;
  /** Null for the root. A parent has to be added before its children. */
  readonly parent: string | null;
  /** Whether the node sees the deployment's folder `srv` as `/srv`. */
  readonly hasOwnSrv?: boolean;
}

/** Adds an orchestrator on a free port, and does not start it. */
export async function addOrchestrator(
  deployment: Deployment,
  { hasOwnSrv, name, parent }: RecordedNode,
  { flags = [], program }: { readonly flags?: readonly string[]; readonly program?: string } = {},
): Promise<TendrilProcess> {
  const port = await freePort();
  const uplink = parent ? ['--parent', `https://127.0.0.1:${deployment.node(parent).port}`] : [];
  const node = new TendrilProcess({
    name,
    program,
    directory: join(deployment.directory, name),
    port,
    link: null,
    place: hasOwnSrv
      ? { command: withOwnSrv(deployment), address: '127.0.0.1', entrance: async (one) => one }
      : undefined,
    firstFlags: [...uplink, ...flags],
    // A restored orchestrator would use the port of the recording.
    flags: ['--listen', `127.0.0.1:${port}`],
    env: deployment.env,
  });
  deployment.processes.set(name, node);
  return node;
}

/** Starts a new orchestrator with `program`. A site or region joins its parent. */
export async function joinOrchestrator(
  deployment: Deployment,
  node: RecordedNode,
  program: string,
  works: boolean,
): Promise<void> {
  const { hasOwnSrv, name, parent } = node;
  const flags = ['--name', name, ...(works ? ['--cpu', '2', '--memory', '2Gi'] : ['--no-worker'])];
  if (hasOwnSrv) flags.push('--containers', 'builtin');
  if (parent) {
    const token = await run(deployment, `token create --role site --name ${name}`, parent);
    flags.push('--token', token.trim());
  }
  await (await addOrchestrator(deployment, node, { flags, program })).start();
}

/**
 * The path of a host folder is in the log and in encrypted backups, so it cannot follow the
 * temporary folder. This prefix runs a command in a mount namespace where that path is constant.
 */
export function withOwnSrv({ directory }: Deployment): string[] {
  const script = 'mount --bind "$0" /srv && exec "$@"';
  return ['unshare', '--mount', 'sh', '-c', script, join(directory, 'srv')];
}

/**
 * Freezes all nodes, so that none sees another one fail, and copies their data directories and
 * `files`. Returns the folder with the copies.
 */
export async function copyAtPowerCut(
  deployment: Deployment,
  files: readonly string[],
): Promise<string> {
  for (const node of deployment.processes.values()) node.freeze();
  const copy = join(deployment.directory, 'power-cut');
  await mkdir(copy);
  const script = 'tar -c --exclude=reserve --warning=no-file-ignored "$@" | tar -xp -C "$0"';
  const names = [...deployment.processes.keys(), ...files];
  execFileSync('bash', ['-o', 'pipefail', '-c', script, copy, ...names], {
    cwd: deployment.directory,
  });
  // A real power cut also ends the boot to which the processes and cgroups of instances belonged.
  const bootId = randomUUID();
  for (const path of findFiles(copy, 'instance.json')) {
    const instance = JSON.parse(readFileSync(path, 'utf8'));
    writeFileSync(path, JSON.stringify({ ...instance, bootId, cgroups: [] }));
  }
  const currentBootId = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  for (const path of findFiles(copy, 'starts.json'))
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll(currentBootId, bootId));
  // Containers have copies of these files, which describe the machine that records.
  for (const name of ['hosts', 'resolv.conf', 'hostname'])
    for (const path of findFiles(copy, name)) writeFileSync(path, '');
  return copy;
}

/** Does not follow symbolic links. */
function findFiles(folder: string, name: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return findFiles(path, name);
    return entry.isFile() && entry.name === name ? [path] : [];
  });
}

export function pack(folder: string): Buffer {
  const flags = ['-c', '-I', 'gzip -9', '--numeric-owner', '--sort=name', '-C', folder];
  return execFileSync('tar', [...flags, ...readdirSync(folder)]);
}

export function unpack(archive: Buffer, { directory }: Deployment): void {
  execFileSync('tar', ['-xzp', '--numeric-owner', '-C', directory], { input: archive });
}

/**
 * What really runs at a site, such as `db=2 till=1`. Each member has this pair in its environment.
 * The processes of containers are found by their control groups, which are named after the node.
 */
export function listReleases(deployment: Deployment, site: string): string {
  const { uid } = deployment.node(site);
  const read = (pid: string, file: string) => {
    try {
      return readFileSync(`/proc/${pid}/${file}`, 'latin1');
    } catch {
      return ''; // it has exited
    }
  };
  const members = readdirSync('/proc').flatMap((pid) => {
    if (!/^\d+$/.test(pid) || !read(pid, 'cmdline').endsWith('sleep\x001000000\0')) return [];
    const environment = read(pid, 'environ');
    const isOwn = uid !== null && (environment + read(pid, 'cgroup')).includes(uid);
    return (isOwn && /\bSHOP_MEMBER=([^\0]+)/.exec(environment)?.[1]) || [];
  });
  return members.sort().join(' ');
}

/**
 * Returns the folders in which the members of a site have logged a start, by their path in the
 * deployment. That name omits the instance's id, which an image volume has in its path.
 */
export function findData({ directory }: Deployment, site: string): Map<string, string> {
  const folders = [`${site}/volumes`, 'srv']
    .flatMap((folder) => findFiles(join(directory, folder), 'starts'))
    .map((path) => dirname(path));
  const nameOf = (folder: string) =>
    relative(directory, folder).replace(/(?<=image-volumes).*/, '');
  return new Map(folders.map((folder) => [nameOf(folder), folder]));
}

/** Replaces the root with the one in the backup `root.age`. */
export async function restoreRoot(deployment: Deployment): Promise<void> {
  await deployment.root.stop();
  await rm(deployment.root.directory, { recursive: true });
  await run(deployment, 'restore root.age --key recovery.key --data-dir root');
  await deployment.root.start();
}
