/**
 * Limits instances with control groups, version 1 or 2, if the kernel has them and this user may
 * write to them.
 *
 * Memory has a hard limit. When an instance exceeds it, the kernel kills a process of that instance
 * (with version 2 the whole instance, `memory.oom.group`). CPU has a weight in proportion to the
 * reservation rather than a quota, so each instance gets its share on a busy node, and a small
 * service may use a whole core on an idle one. A quota of a tenth of a core would stall every
 * request for most of each 100 ms period.
 *
 * The groups are created below tendril's own group, so that tendril's limits also apply to its
 * instances. With version 2, only the root and groups without processes may contain groups with
 * limits, so the groups may have to be created below the root instead. Under systemd the unit needs
 * `Delegate=yes`, and `KillMode=process` so that instances survive a restart.
 */
import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { ioErrorCode } from './io-errors.ts';
import { readEarlyMountsSync } from './mount-lines.ts';
import { readOrNull } from './proc.ts';

export interface ResourceLimits {
  /** In cores. */
  readonly cpu: number;
  /** In bytes. 0 or undefined means no limit. */
  readonly memory?: number | undefined;
}

/** A mounted hierarchy of control groups. */
export interface CgroupMount {
  readonly version: 1 | 2;
  readonly controllers: readonly ('memory' | 'cpu')[];
  /** Directories in which groups can be created, in order of preference. */
  readonly parents: readonly string[];
}

/** Reads `/proc/self/mountinfo` and `/proc/self/cgroup` (cgroups(7), proc(5)). */
export function parseCgroupMounts(mountInfo: string, ownGroups: string): CgroupMount[] {
  const own = new Map(
    ownGroups.split('\n').flatMap((line) => {
      const [, controllers, ...path] = line.split(':');
      return controllers === undefined ? [] : [[controllers, path.join(':')] as const];
    }),
  );
  const mounts: CgroupMount[] = [];
  for (const line of mountInfo.split('\n')) {
    const [before = '', after = ''] = line.split(' - ');
    const [, , , root = '/', mountPoint = ''] = before.split(' ');
    const [type, , options = ''] = after.split(' ');
    const parentsOf = (path = '/') => {
      const below =
        root !== '/' && `${path}/`.startsWith(`${root}/`) ? path.slice(root.length) : path;
      return [...new Set([resolve(mountPoint, `.${below}`), mountPoint])];
    };
    if (type === 'cgroup2') {
      mounts.push({ version: 2, controllers: ['memory', 'cpu'], parents: parentsOf(own.get('')) });
    } else if (type === 'cgroup') {
      const names = options.split(',');
      const controllers = (['memory', 'cpu'] as const).filter((controller) =>
        names.includes(controller),
      );
      const path = [...own].find(([key]) =>
        controllers.some((controller) => key.split(',').includes(controller)),
      )?.[1];
      if (controllers.length > 0)
        mounts.push({ version: 1, controllers, parents: parentsOf(path) });
    }
  }
  return mounts;
}

interface CgroupRoot {
  readonly version: 1 | 2;
  readonly controllers: readonly string[];
  readonly directory: string;
}

export class Cgroups {
  readonly #sites: readonly CgroupRoot[];
  /** Explains to the operator what is limited, or why nothing is. */
  readonly detail: string;
  readonly limitsMemory: boolean;

  private constructor(sites: readonly CgroupRoot[]) {
    this.#sites = sites;
    const controllers = sites.flatMap((site) => site.controllers).sort();
    this.limitsMemory = controllers.includes('memory');
    this.detail =
      controllers.length === 0
        ? 'no limits, because no control group is writable'
        : `${controllers.reverse().join(' and ')} limited by cgroup v${sites[0]?.version}`;
  }

  static none(): Cgroups {
    return new Cgroups([]);
  }

  /** Finds the controllers of this system. `name` distinguishes the groups of this node. */
  static detect(name: string): Cgroups {
    let mounts: readonly CgroupMount[] = [];
    try {
      mounts = parseCgroupMounts(readEarlyMountsSync(), readFileSync('/proc/self/cgroup', 'utf8'));
    } catch {
      // The kernel has no control groups.
    }
    const sites: CgroupRoot[] = [];
    // Try version 2 first. A hybrid system has both versions, and each controller is in only one of
    // them.
    for (const mount of [...mounts].sort((a, b) => b.version - a.version)) {
      const taken = sites.flatMap((site) => site.controllers);
      const wanted = mount.controllers.filter((controller) => !taken.includes(controller));
      const site = wanted.length === 0 ? null : firstUsable(mount, wanted, name);
      if (site !== null) sites.push(site);
    }
    return new Cgroups(sites);
  }

  /**
   * Creates the groups of an instance and returns their directories. If one cannot be created,
   * removes the others again.
   */
  create(id: string, limits: ResourceLimits): string[] {
    const groups: string[] = [];
    try {
      for (const site of this.#sites) {
        const group = join(makeParent(site), id);
        mkdirSync(group, { recursive: true });
        groups.push(group);
        if (site.controllers.includes('memory') && limits.memory)
          limitMemory(site.version, group, Math.ceil(limits.memory));
        if (site.controllers.includes('cpu')) weighCpu(site.version, group, limits.cpu);
      }
    } catch (error) {
      removeCgroups(groups);
      throw error;
    }
    return groups;
  }

  /** The existing groups of an instance. */
  groupsOf(id: string): string[] {
    return this.#sites.map(({ directory }) => join(directory, id)).filter(existsSync);
  }

  /**
   * This node's groups that belong to no instance in `known`. A crash can leave such groups behind.
   */
  leftovers(known: ReadonlySet<string>): string[] {
    return this.#sites.flatMap((site) =>
      existsSync(site.directory)
        ? readdirSync(site.directory, { withFileTypes: true })
            .filter((entry) => entry.isDirectory() && !known.has(entry.name))
            .map((entry) => join(site.directory, entry.name))
        : [],
    );
  }
}

/**
 * Creates a group nested in one of the instance's groups, so that a command's processes can be told
 * from the others. Returns null if no group is suitable. The memory group of version 1 is not,
 * because its limit may not apply to nested groups.
 */
export function createInnerGroup(groups: readonly string[], name: string): string | null {
  const outer = groups.find((group) => !existsSync(join(group, controlFile(1, 'memory'))));
  if (outer === undefined) return null;
  const inner = join(outer, name);
  try {
    mkdirSync(inner);
    return inner;
  } catch {
    return null; // the instance has ended
  }
}

/** Returns false while the group still contains a process. */
export function removeInnerGroup(inner: string): boolean {
  return removeDirectory(inner);
}

export function innerGroups(groups: readonly string[]): readonly string[] {
  return groups.flatMap((group) =>
    existsSync(group)
      ? readdirSync(group, { withFileTypes: true }).flatMap((entry) =>
          entry.isDirectory() ? join(group, entry.name) : [],
        )
      : [],
  );
}

/** The ids of the live processes in the groups. */
export function cgroupMembers(groups: readonly string[]): number[] {
  const members = new Set<number>();
  for (const group of [...groups, ...innerGroups(groups)])
    for (const line of (readOrNull(join(group, 'cgroup.procs')) ?? '').split('\n'))
      if (line !== '') members.add(Number(line));
  return [...members];
}

/** Whether the kernel has killed a process of these groups because they ran out of memory. */
export function ranOutOfMemory(groups: readonly string[]): boolean {
  return groups.some((group) => {
    const text =
      readOrNull(join(group, 'memory.events')) ??
      readOrNull(join(group, 'memory.oom_control')) ??
      '';
    return Number(/^oom_kill (\d+)$/m.exec(text)?.[1] ?? 0) > 0;
  });
}

/** Returns false while one of the groups still contains a process. */
export function removeCgroups(groups: readonly string[]): boolean {
  for (const inner of innerGroups(groups)) removeInnerGroup(inner);
  return groups.every((group) => {
    const removed = removeDirectory(group);
    // The directory of the node is removed with its last instance.
    if (removed) removeDirectory(dirname(group));
    return removed;
  });
}

function firstUsable(
  mount: CgroupMount,
  wanted: readonly string[],
  name: string,
): CgroupRoot | null {
  for (const parent of mount.parents) {
    const offered =
      mount.version === 1
        ? wanted
        : offeredControllers(parent).filter((controller) => wanted.includes(controller));
    if (offered.length === 0) continue;
    const site: CgroupRoot = {
      version: mount.version,
      controllers: offered,
      directory: join(parent, name),
    };
    try {
      const directory = makeParent(site);
      const usable = offered.filter((controller) =>
        existsSync(join(directory, controlFile(mount.version, controller))),
      );
      for (const controller of usable)
        accessSync(join(directory, controlFile(mount.version, controller)), constants.W_OK);
      removeDirectory(directory);
      if (usable.length > 0) return { ...site, controllers: usable };
    } catch {
      // This user may not write here. Try the next directory.
    }
  }
  return null;
}

function offeredControllers(parent: string): string[] {
  return (readOrNull(join(parent, 'cgroup.controllers')) ?? '').trim().split(' ');
}

function controlFile(version: 1 | 2, controller: string): string {
  if (controller === 'memory') return version === 1 ? 'memory.limit_in_bytes' : 'memory.max';
  return version === 1 ? 'cpu.shares' : 'cpu.weight';
}

function makeParent(site: CgroupRoot): string {
  const enabled = site.controllers.map((controller) => `+${controller}`).join(' ');
  if (site.version === 2)
    writeFileSync(join(dirname(site.directory), 'cgroup.subtree_control'), enabled);
  mkdirSync(site.directory, { recursive: true });
  if (site.version === 2) writeFileSync(join(site.directory, 'cgroup.subtree_control'), enabled);
  return site.directory;
}

function limitMemory(version: 1 | 2, group: string, bytes: number): void {
  if (version === 2) {
    writeFileSync(join(group, 'memory.max'), String(bytes));
    writeIfThere(join(group, 'memory.swap.max'), '0');
    writeIfThere(join(group, 'memory.oom.group'), '1');
  } else {
    writeFileSync(join(group, 'memory.limit_in_bytes'), String(bytes));
    writeIfThere(join(group, 'memory.memsw.limit_in_bytes'), String(bytes));
  }
}

/** The kernel's default (1024 shares, or weight 100) is the weight of one core. */
function weighCpu(version: 1 | 2, group: string, cores: number): void {
  if (version === 2)
    writeFileSync(join(group, 'cpu.weight'), String(between(1, Math.round(cores * 100), 10_000)));
  else
    writeFileSync(join(group, 'cpu.shares'), String(between(2, Math.round(cores * 1024), 262_144)));
}

function between(min: number, value: number, max: number): number {
  return Math.min(max, Math.max(min, value));
}

function writeIfThere(path: string, value: string): void {
  // The file is missing without swap accounting and in older kernels. The limit is optional.
  if (existsSync(path)) writeFileSync(path, value);
}

function removeDirectory(path: string): boolean {
  try {
    rmdirSync(path);
    return true;
  } catch (error) {
    return ioErrorCode(error) === 'ENOENT';
  }
}
