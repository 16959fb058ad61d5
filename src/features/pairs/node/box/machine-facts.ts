/** Reads what decides whether this machine can be a box of a pair. It changes nothing. */
import { existsSync, statfsSync, statSync } from 'node:fs';
import { release } from 'node:os';
import { dirname } from 'node:path';
import { detectOci, isCgroupV2 } from '../../../../adapters/oci/machine-support.ts';
import { readOrNull } from '../../../../adapters/shared/linux/proc.ts';
import { ENV } from '../../../../adapters/shared/networks/network-programs.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import type { BoxMachine } from '../../core/obstacles.ts';
import { run, succeeds } from './run.ts';

/** Debian's packages, by a program of each. */
const PACKAGES = {
  drbdsetup: 'drbd-utils',
  wg: 'wireguard-tools',
  arping: 'iputils-arping',
  rsync: 'rsync',
  fuser: 'psmisc',
  ip: 'iproute2',
  modprobe: 'kmod',
  'mkfs.ext4': 'e2fsprogs',
};

interface Needs {
  readonly directory: string;
  readonly device?: string | undefined;
  readonly cable?: string | undefined;
}

export async function readMachineFacts({ cable, device, directory }: Needs): Promise<BoxMachine> {
  const isInstalled = (name: string) =>
    ENV.PATH.split(':').some((folder) => existsSync(`${folder}/${name}`));
  const missingModules: string[] = [];
  for (const name of ['drbd', 'loop', ...(cable ? [] : ['wireguard'])])
    if (!existsSync(`/sys/module/${name}`) && !(await succeeds('modprobe', '--dry-run', name)))
      missingModules.push(name);
  const drbd = readOrNull('/proc/drbd');
  const { available, detail } = detectOci();
  const folder = dirname(directory);
  const { bavail, bsize } = statfsSync(folder);
  return {
    isRoot: process.geteuid?.() === 0,
    kernel: release(),
    missingPackages: Object.entries(PACKAGES).flatMap(([program, name]) =>
      isInstalled(program) || (program === 'wg' && cable) ? [] : name,
    ),
    missingModules,
    drbd:
      drbd === null
        ? null
        : { version: /^version: (\S+)/.exec(drbd)?.[1] ?? '', isInUse: / cs:/.test(drbd) },
    containerProblem: !available ? detail : isCgroupV2() ? null : 'a pair needs cgroup v2',
    missingCable: cable && !existsSync(`/sys/class/net/${cable}`) ? cable : null,
    storage: device ? await readDevice(device) : { type: 'file', folder, bytes: bavail * bsize },
  };
}

async function readDevice(path: string): Promise<BoxMachine['storage']> {
  if (!statSync(path, { throwIfNoEntry: false })?.isBlockDevice())
    return { type: 'device', path, bytes: 0, content: null };
  const signatures = await run('wipefs', '--noheadings', '--output', 'TYPE', path);
  const content = [...new Set(signatures.split(/\s/).filter(Boolean))].join(', ');
  // The file system around the mirror's file takes a little.
  const mebibytes = (Number(await run('blockdev', '--getsize64', path)) * 0.99) / 2 ** 20 - 48;
  return { type: 'device', path, bytes: Math.max(0, Math.floor(mebibytes)) * 2 ** 20, content };
}

export function refuseObstacles(name: string, obstacles: readonly string[]): void {
  const details = obstacles.map((message) => ({ field: '', message }));
  if (details.length > 0) throw new CodedError('cannot_pair', name, details);
}
