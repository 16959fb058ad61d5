/** The checks of `tendril doctor` for this machine: whether a node could run here. */
import { constants } from 'node:fs';
import { access, readFile, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { describeRequirement, explainTooOld } from '../../core/base/programs/programs.ts';
import { readableBytes } from '../output/amounts.ts';
import type { Shell } from '../shell.ts';
import type { Check } from './check.ts';

/** Enough for two snapshots, and the output of a dozen instances. */
const DISK_WARN_BYTES = 1024 ** 3;
const DISK_FAIL_BYTES = 128 * 1024 ** 2;

/** The sysctls below `fs` that keep an instance from blocking or taking over other users' files. */
const KERNEL_SETTINGS = { 'leases-enable': '0', protected_hardlinks: '1' };

export async function checkMachine(
  shell: Shell,
  dataDirFlag: string | undefined,
): Promise<Check[]> {
  const dataDir = await shell.dataDirectory(dataDirFlag);
  return [
    checkNode(),
    ...(await Promise.all([
      checkDataDirectory(dataDir),
      checkDisk(dataDir),
      checkContainers(shell, dataDir),
      checkRestic(shell),
      checkPython(shell),
      checkVirtualMachines(shell),
      checkCgroups(),
      checkIsolation(shell),
      checkKernelSettings(),
      checkLatency(shell),
    ])),
  ];
}

function checkNode(): Check {
  const finding = `${process.version.slice(1)} (${process.platform} ${process.arch})`;
  const tooOld = explainTooOld('Node', process.version);
  if (tooOld) return { name: 'node.js', result: 'fail', finding, advice: `Install ${tooOld}.` };
  return { name: 'node.js', result: 'ok', finding: `${finding}; runs javascript and wasm` };
}

async function checkDataDirectory(path: string): Promise<Check> {
  const name = 'data directory';
  const there = await nearestExisting(path);
  try {
    await access(there, constants.R_OK | constants.W_OK | constants.X_OK);
  } catch {
    return {
      name,
      result: 'fail',
      finding: `${there} cannot be written by this user`,
      advice: 'Change its owner, or use another directory: --data-dir.',
    };
  }
  return {
    name,
    result: 'ok',
    finding: there === path ? path : `${path} (created at the first start)`,
  };
}

async function checkDisk(path: string): Promise<Check> {
  const { bavail, bsize } = await statfs(await nearestExisting(path));
  const free = bavail * bsize;
  const finding = `${readableBytes(free)} free`;
  if (free >= DISK_WARN_BYTES) return { name: 'disk', result: 'ok', finding };
  return {
    name: 'disk',
    result: free < DISK_FAIL_BYTES ? 'fail' : 'warn',
    finding,
    advice: 'Free some space, or use another disk: --data-dir.',
  };
}

async function nearestExisting(path: string): Promise<string> {
  for (let at = path; ; at = dirname(at)) {
    const found = await access(at).then(
      () => true,
      () => false,
    );
    if (found || at === dirname(at)) return at;
  }
}

async function checkContainers(shell: Shell, dataDir: string): Promise<Check> {
  const { advice, finding } = await shell.containers(shell.env, dataDir);
  return { name: 'containers', result: advice === undefined ? 'ok' : 'warn', finding, advice };
}

async function checkRestic(shell: Shell): Promise<Check> {
  const name = 'restic';
  const { available, detail: finding } = await shell.restic();
  if (available) return { name, result: 'ok', finding };
  const advice = `For backups, install ${describeRequirement(name)} below /usr.`;
  return { name, result: 'warn', finding, advice };
}

async function checkPython(shell: Shell): Promise<Check> {
  const { available, detail: finding } = await shell.python();
  if (available) return { name: 'python', result: 'ok', finding };
  return {
    name: 'python',
    result: 'warn',
    finding,
    advice: 'For Python services, install python3.',
  };
}

async function checkVirtualMachines(shell: Shell): Promise<Check> {
  const { advice, finding } = await shell.virtualMachines();
  return { name: 'vm', result: advice === undefined ? 'ok' : 'warn', finding, advice };
}

async function checkIsolation(shell: Shell): Promise<Check> {
  const name = 'isolation';
  const { kind, detail: finding, gap } = await shell.isolation();
  if (gap !== undefined) {
    const advice = 'Enable user namespaces, install util-linux 2.35 or later, and restart tendril.';
    return { name, result: 'warn', finding: `${finding}, but ${gap}`, advice };
  }
  if (kind === 'isolated') return { name, result: 'ok', finding };
  const advice =
    kind === 'unable'
      ? 'Install util-linux. Until then this node runs only containers.'
      : 'Run tendril as root and outside of a container, or run only services that you trust.';
  return { name, result: 'warn', finding, advice };
}

/** Compares the sysctls in `folder` with those that isolation needs. A kernel may lack some. */
export async function checkKernelSettings(folder = '/proc/sys/fs'): Promise<Check> {
  const name = 'kernel';
  const missing: string[] = [];
  for (const [setting, wanted] of Object.entries(KERNEL_SETTINGS)) {
    const actual = await readFile(join(folder, setting), 'utf8').catch(() => wanted);
    if (actual.trim() !== wanted) missing.push(`fs.${setting}=${wanted}`);
  }
  if (missing.length === 0) return { name, result: 'ok', finding: 'no unsafe settings found' };
  return {
    name,
    result: 'warn',
    finding: "an instance could interfere with other users' files",
    advice: `Start tendril with its systemd unit, or run sysctl ${missing.join(' ')}.`,
  };
}

async function checkLatency(shell: Shell): Promise<Check> {
  const name = 'latency';
  const { available, detail } = await shell.latency();
  if (available) return { name, result: 'ok', finding: `measured by ${detail}` };
  return {
    name,
    result: 'warn',
    finding: detail,
    advice: 'For self-organising services, run tendril as root, or install iproute2.',
  };
}

async function checkCgroups(): Promise<Check> {
  const name = 'cgroups';
  const hasVersion1 = await access(
    '/sys/fs/cgroup/memory/memory.limit_in_bytes',
    constants.W_OK,
  ).then(
    () => true,
    () => false,
  );
  if (hasVersion1) return { name, result: 'ok', finding: 'version 1, with memory' };
  try {
    const controllers = (await readFile('/sys/fs/cgroup/cgroup.controllers', 'utf8'))
      .trim()
      .split(/\s+/);
    const missing = ['cpu', 'memory'].filter((needed) => !controllers.includes(needed));
    if (missing.length > 0)
      return {
        name,
        result: 'warn',
        finding: `version 2, without ${missing.join(' and ')}`,
        advice: 'Processes run without these limits, and perhaps containers too.',
      };
    await access('/sys/fs/cgroup', constants.W_OK);
    return { name, result: 'ok', finding: 'version 2, with cpu and memory' };
  } catch (error) {
    const denied =
      (error as NodeJS.ErrnoException).code === 'EACCES' ||
      (error as NodeJS.ErrnoException).code === 'EROFS';
    const finding = denied
      ? 'version 2, not writable by this user'
      : 'no memory controller is writable';
    return {
      name,
      result: 'warn',
      finding,
      advice: 'Processes run without CPU and memory limits. Containers have limits.',
    };
  }
}
