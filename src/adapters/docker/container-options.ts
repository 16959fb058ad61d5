/**
 * Translates a spec's engine options and limits to fields of POST /containers/create. An option
 * that the spec omits is undefined here, so it is not sent and does not change the fingerprint.
 */

import {
  type ContainerSpec,
  memoryLimitsOf,
  SMALLEST_CPU_CORES,
  securityOptionsOf,
  UNMASK_PATHS,
} from '../shared/containers/container-settings.ts';
import type { EngineInfo } from './engine/engine-api.ts';

/** The fields at the top level of the request. */
export function configOptionsOf(spec: ContainerSpec): object {
  return {
    Hostname: spec.hostname,
    Domainname: spec.domainname,
    MacAddress: spec.macAddress,
    StopSignal: spec.stopSignal,
    Tty: spec.tty,
    OpenStdin: spec.stdinOpen,
  };
}

/** The fields of `HostConfig`. */
export function hostOptionsOf(spec: ContainerSpec, { isPodman }: EngineInfo): object {
  const { shmSize, sysctls, ulimits } = spec;
  const security = securityOptionsOf(spec);
  const unmasks = !isPodman && security?.includes(UNMASK_PATHS);
  return {
    ShmSize: shmSize && Math.ceil(shmSize),
    Init: spec.init,
    Privileged: spec.privileged,
    ReadonlyRootfs: spec.readOnlyRoot,
    Dns: spec.dns,
    DnsSearch: spec.dnsSearch,
    DnsOptions: spec.dnsOptions,
    SecurityOpt: unmasks ? security?.filter((option) => option !== UNMASK_PATHS) : security,
    ...(unmasks && { MaskedPaths: [], ReadonlyPaths: [] }),
    Sysctls:
      sysctls && Object.fromEntries(sorted(sysctls).map(([name, value]) => [name, String(value)])),
    Ulimits:
      ulimits &&
      sorted(ulimits).map(([Name, { hard, soft }]) => ({ Name, Soft: soft, Hard: hard })),
    PidMode: spec.pid,
    IpcMode: spec.ipc,
    UTSMode: spec.uts,
    UsernsMode: spec.usernsMode,
    CgroupnsMode: spec.cgroupns,
    Runtime: spec.engineRuntime,
    DeviceCgroupRules: spec.deviceCgroupRules,
  };
}

/** The limits in `HostConfig`. The engine rejects limits that the kernel does not support. */
export function limitsOf({ resources }: ContainerSpec, engine: EngineInfo): object {
  const { cpu = resources.cpu, cpuset, cpuShares, pids } = resources.limits ?? {};
  // Docker refuses a limit above the number of cores, although such a limit restricts nothing.
  const cores = Math.min(Math.max(cpu, SMALLEST_CPU_CORES), engine.cores);
  return {
    ...(engine.memoryLimit && memoryLimitsOf(resources)),
    ...(cpu > 0 && engine.cpuLimit && { NanoCpus: Math.round(cores * 1e9) }),
    CpusetCpus: cpuset,
    CpuShares: cpuShares,
    PidsLimit: pids,
  };
}

/** Sorts a map by key, so that the order in a manifest does not change the fingerprint. */
export function sorted<Value>(map: Readonly<Record<string, Value>>): [string, Value][] {
  return Object.entries(map).sort(([a], [b]) => (a < b ? -1 : 1));
}
