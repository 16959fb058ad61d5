/**
 * A machine of `peers`: a network namespace with all processes in it, and their descendants, such
 * as containers. It is measured and switched off in the same way for each system.
 */
import { readlinkSync, rmdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isEnded, readStat, signalProcess } from '../../src/adapters/shared/linux/proc.ts';
import type { Network, NetworkHost } from '../../test/rig/network.ts';
import { until } from '../../test/rig/until.ts';
import { sumCpuMs, sumResidentBytes } from '../process-usage.ts';
import { listProcesses, readProcessFile, withDescendants } from '../sleepers.ts';

const CGROUPS = '/sys/fs/cgroup';
/** The mounts of a program disappear with its last process. */
const OWN_MOUNTS = ['unshare', '--mount', '--propagation', 'slave'];
/** Tendril prefers crun, unless it is too old or the machine mixes both versions of cgroups. */
const RUNTIME_MOUNTS = {
  crun: `umount ${CGROUPS}/unified`,
  runc: `old=$(mktemp); printf '#!/bin/sh\\necho crun version 0.1' >$old; chmod +x $old
mount --bind $old "$(command -v crun)"`,
};

export class PeerMachine {
  readonly host: NetworkHost;
  readonly #network: Network;
  readonly #name: string;
  /** As /proc/PID/ns/net shows it. */
  readonly #namespace: string;

  private constructor(network: Network, name: string, host: NetworkHost) {
    this.host = host;
    this.#network = network;
    this.#name = name;
    this.#namespace = `net:[${statSync(network.pathOf(name)).ino}]`;
  }

  static async add(network: Network, name: string): Promise<PeerMachine> {
    const host = await network.add(name);
    return new PeerMachine(network, name, { ...host, command: [...host.command, ...OWN_MOUNTS] });
  }

  /** The same machine, with mounts that make Tendril choose this OCI runtime. */
  withRuntime(runtime: keyof typeof RUNTIME_MOUNTS): PeerMachine {
    const script = `${RUNTIME_MOUNTS[runtime]} 2>/dev/null; exec "$@"`;
    const command = [...this.host.command, 'sh', '-c', script, 'sh'];
    return new PeerMachine(this.#network, this.#name, { ...this.host, command });
  }

  /** Without the relay through which the benchmark reaches the machine. */
  get pids(): number[] {
    const isRelay = (pid: number) => readProcessFile(pid, 'cmdline').includes('relay.mjs');
    const inside = listProcesses().filter((pid) => this.#isInside(pid) && !isRelay(pid));
    return withDescendants(inside).filter((pid) => !isEnded(readStat(pid)));
  }

  get residentMb(): number {
    return sumResidentBytes(this.pids) / 1e6;
  }

  /** Includes the processes that have exited. */
  get cpuMs(): number {
    return sumCpuMs(this.pids);
  }

  /** As a loss of power: no packet tells the other machine. */
  async switchOff(): Promise<void> {
    await this.#network.cut([this.#name]);
    const killed = new Set<number>();
    const groups = new Set<string>();
    const killAll = () => {
      const { pids } = this;
      // No process may see another one end, or leave the machine as an orphan.
      for (const pid of pids) signalProcess(pid, 'SIGSTOP');
      for (const pid of new Set([...pids, ...this.pids])) {
        for (const group of cgroupsOf(pid)) groups.add(group);
        signalProcess(pid, 'SIGKILL');
        killed.add(pid);
      }
      return [...killed].every((pid) => isEnded(readStat(pid))) && this.pids.length === 0;
    };
    await until(`${this.#name} is off`, killAll, 120_000);
    for (const group of cgroupsOf(process.pid)) groups.delete(group);
    for (const group of groups) removeIfEmpty(group);
  }

  #isInside(pid: number): boolean {
    try {
      return readlinkSync(`/proc/${pid}/ns/net`) === this.#namespace;
    } catch {
      return false; // it has ended
    }
  }
}

/** The usual folders, for both versions of control groups (cgroups(7)). */
function cgroupsOf(pid: number): string[] {
  const lines = readProcessFile(pid, 'cgroup').matchAll(/^\d+:(?:name=)?(.*?):(\/.+)$/gm);
  return [...lines].flatMap(([, controllers = '', path = '']) =>
    (controllers === '' ? ['', 'unified'] : [controllers]).map((at) => join(CGROUPS, at, path)),
  );
}

function removeIfEmpty(group: string): void {
  try {
    rmdirSync(group);
  } catch {
    // Another process is in it, or this machine has the other version of control groups.
  }
}
