/**
 * The control groups of a node's containers. The OCI runtime creates them, at the same path in each
 * hierarchy. They are outside tendril's own group, so stopping its unit does not reach them.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { basename, join } from 'node:path';
import type { InstanceUse } from '../../ports/runtime.ts';
import {
  type ContainerSpec,
  memoryLimitsOf,
  SMALLEST_CPU_CORES,
} from '../shared/containers/container-settings.ts';
import { cgroupMembers, innerGroups, removeInnerGroup } from '../shared/linux/cgroup.ts';
import { readOrNull, signalProcess } from '../shared/linux/proc.ts';
import { CGROUP_ROOT, isCgroupV2 } from './machine-support.ts';

const CPU_PERIOD_US = 100_000;
/**
 * The OCI runtime sets a container up inside its control group, where a small quota would pause it
 * for several periods. The longest period allows the same share of a core without those pauses.
 */
const STARTING_PERIOD_US = 1_000_000;
/** The runtime's threads and the mount hook count towards the container's processes. */
const STARTING_PIDS = 64;

export class ContainerCgroups {
  readonly #name: string;
  readonly #parents: readonly string[];
  #enforced: Readonly<Record<'cpu' | 'memory' | 'pids' | 'swap', boolean>> | undefined;

  constructor(node: string) {
    this.#name = `tendril-${node}-container`;
    const mounts = readFileSync('/proc/self/mounts', 'utf8').matchAll(
      /^\S+ (\/sys\/fs\/cgroup\S*) cgroup2? /gm,
    );
    this.#parents = [...new Set([...mounts].map(([, root = '']) => join(root, this.#name)))];
  }

  pathOf(id: string): string {
    return `/${this.#name}/${id}`;
  }

  foldersOf(id: string): string[] {
    return this.#parents.map((parent) => join(parent, id));
  }

  listIds(): string[] {
    return [...new Set(innerGroups(this.#parents).map((group) => basename(group)))];
  }

  /** Kills the container's processes. Returns true once they and their groups are gone. */
  kill(id: string): boolean {
    const remove = (group: string): boolean => {
      if (removeInnerGroup(group)) return true;
      for (const pid of cgroupMembers([group])) if (pid > 0) signalProcess(pid, 'SIGKILL');
      for (const inner of innerGroups([group])) remove(inner);
      return false;
    };
    return this.foldersOf(id).map(remove).every(Boolean);
  }

  /** Removes the node's groups if they are empty. Must not run during a start. */
  removeParents(): void {
    for (const parent of this.#parents) removeInnerGroup(parent);
  }

  /** Leaves out the limits that the kernel lacks, which would make the start fail. */
  resourcesOf({ resources }: ContainerSpec): object {
    this.#enforced ??= this.#findEnforced();
    const { cpuset, cpuShares, pids = defaultPids() } = resources.limits ?? {};
    const { Memory, MemoryReservation, MemorySwap } = memoryLimitsOf(resources);
    const cores = this.#coresOf(resources);
    const period = cores < 1 ? STARTING_PERIOD_US : CPU_PERIOD_US;
    const quota = { quota: Math.round(cores * period), period };
    const swap = this.#enforced.swap && Memory ? MemorySwap || 2 * Memory : undefined;
    return {
      cpu: { cpus: cpuset, shares: cpuShares, ...(cores > 0 && quota) },
      ...(this.#enforced.memory && {
        memory: { limit: Memory, reservation: MemoryReservation, swap },
      }),
      ...(pids > 0 && this.#enforced.pids && { pids: { limit: Math.max(pids, STARTING_PIDS) } }),
    };
  }

  /** Replaces `STARTING_PIDS`. */
  lowerPidsLimit(id: string, { resources }: ContainerSpec): void {
    const pids = resources.limits?.pids ?? 0;
    if (pids <= 0 || pids >= STARTING_PIDS || !this.#enforced?.pids) return;
    const group = join(CGROUP_ROOT, isCgroupV2() ? '' : 'pids', this.pathOf(id));
    writeFileSync(join(group, 'pids.max'), `${pids}`);
  }

  /** Replaces `STARTING_PERIOD_US`, with which a busy program would pause for most of a second. */
  shortenCpuPeriod(id: string, { resources }: ContainerSpec): void {
    const cores = this.#coresOf(resources);
    if (cores === 0 || cores >= 1) return;
    const quota = Math.round(cores * CPU_PERIOD_US);
    const write = (controller: string, file: string, value: number | string) =>
      writeFileSync(join(CGROUP_ROOT, controller, this.pathOf(id), file), `${value}`);
    if (isCgroupV2()) write('', 'cpu.max', `${quota} ${CPU_PERIOD_US}`);
    else {
      write('cpu', 'cpu.cfs_quota_us', quota);
      write('cpu', 'cpu.cfs_period_us', CPU_PERIOD_US);
    }
  }

  /** Like `docker stats`, excludes the cached files that the kernel can drop immediately. */
  measure(id: string): InstanceUse {
    const read = (controller: string, file: string, pattern = /^(\d+)/) =>
      Number(
        pattern.exec(readOrNull(join(CGROUP_ROOT, controller, this.pathOf(id), file)) ?? '')?.[1] ??
          0,
      );
    const [cpuMs, usedBytes, cachedBytes] = isCgroupV2()
      ? [
          read('', 'cpu.stat', /^usage_usec (\d+)/m) / 1e3,
          read('', 'memory.current'),
          read('', 'memory.stat', /^inactive_file (\d+)/m),
        ]
      : [
          read('cpuacct', 'cpuacct.usage') / 1e6,
          read('memory', 'memory.usage_in_bytes'),
          read('memory', 'memory.stat', /^total_inactive_file (\d+)/m),
        ];
    return { cpuMs, memoryBytes: Math.max(0, usedBytes - cachedBytes) };
  }

  /** Returns 0 if no limit applies. */
  #coresOf(resources: ContainerSpec['resources']): number {
    const cpu = resources.limits?.cpu ?? resources.cpu;
    if (cpu <= 0 || !this.#enforced?.cpu) return 0;
    return Math.min(Math.max(cpu, SMALLEST_CPU_CORES), availableParallelism());
  }

  #findEnforced() {
    const has = (...path: string[]) => existsSync(join(CGROUP_ROOT, ...path));
    if (!isCgroupV2())
      return {
        cpu: has('cpu/cpu.cfs_quota_us'),
        memory: has('memory/memory.limit_in_bytes'),
        pids: has('pids'),
        swap: has('memory/memory.memsw.limit_in_bytes'),
      };
    // The root group has no files for limits.
    const offered = readFileSync(join(CGROUP_ROOT, 'cgroup.controllers'), 'utf8').split(/\s/);
    for (const controller of ['cpu', 'memory'].filter((one) => offered.includes(one)))
      writeFileSync(join(CGROUP_ROOT, 'cgroup.subtree_control'), `+${controller}`);
    mkdirSync(join(CGROUP_ROOT, this.#name), { recursive: true });
    return {
      cpu: has(this.#name, 'cpu.max'),
      memory: has(this.#name, 'memory.max'),
      pids: offered.includes('pids'),
      swap: has(this.#name, 'memory.swap.max'),
    };
  }
}

/** Half of what the kernel allows, so that a leak of processes cannot stop the node. */
function defaultPids(): number {
  const read = (name: string) => Number(readOrNull(`/proc/sys/kernel/${name}`));
  return Math.floor(Math.min(read('pid_max'), read('threads-max')) / 2);
}
