/**
 * Translates a spec's engine options and limits to fields of POST /containers/create. An option
 * that the spec omits is undefined here, so it is not sent and does not change the fingerprint.
 */
import { CodedError } from '../../core/model/errors.ts';
import {
  checkEngineOptions,
  normaliseSecurityOption,
} from '../../core/model/spec/engine-options.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { formatPath } from '../../core/model/validation.ts';
import type { EngineInfo } from './engine/engine-api.ts';

type Spec = Extract<ServiceSpec, { runtime: 'container' }>;

/** Below this, the CPU quota would be shorter than the kernel's minimum of 1 ms per 100 ms. */
const SMALLEST_CPU_CORES = 0.01;
/** Docker refuses a smaller soft limit. */
const SMALLEST_RESERVATION_BYTES = 6 * 2 ** 20;
/** Docker's command line implements this option itself, and its engine does not know it. */
const UNMASK_PATHS = 'systempaths=unconfined';

/** Throws `invalid_manifest` if `apply` would have refused the spec's options. */
export function requireValidOptions(spec: Spec): void {
  const [problem] = checkEngineOptions(spec);
  if (problem)
    throw new CodedError(
      'invalid_manifest',
      `spec.${formatPath(problem.path)}: ${problem.message}`,
    );
}

/** The fields at the top level of the request. */
export function configOptionsOf(spec: Spec): object {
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
export function hostOptionsOf(spec: Spec, { isPodman }: EngineInfo): object {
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

/** By default, an intruder in a program that is not root cannot become root in its container. */
function securityOptionsOf(spec: Spec): string[] | undefined {
  const options = spec.securityOptions?.map(normaliseSecurityOption);
  const isChosen = options?.some((option) => option.startsWith('no-new-privileges'));
  if (isChosen || spec.allowPrivilegeEscalation || spec.privileged) return options;
  return [...(options ?? []), 'no-new-privileges'];
}

/** The limits in `HostConfig`. The engine rejects limits that the kernel does not support. */
export function limitsOf({ resources }: Spec, engine: EngineInfo): object {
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

function memoryLimitsOf({ limits = {}, memory: reserved = 0 }: Spec['resources']): object {
  const { memory = reserved } = limits;
  // MemorySwap is memory plus swap. If it is unset, the container may use the same amount again in
  // swap, which is what Compose users expect of `limits.memory`, but too much for a reservation.
  const { memorySwap = limits.memory === undefined ? memory : undefined } = limits;
  const isSoftLimit = reserved !== memory && reserved >= SMALLEST_RESERVATION_BYTES;
  return {
    ...(memory > 0 && {
      Memory: Math.ceil(memory),
      MemorySwap: memorySwap && Math.ceil(memorySwap),
    }),
    ...(isSoftLimit && { MemoryReservation: Math.ceil(reserved) }),
  };
}

/** Sorts a map by key, so that the order in a manifest does not change the fingerprint. */
export function sorted<Value>(map: Readonly<Record<string, Value>>): [string, Value][] {
  return Object.entries(map).sort(([a], [b]) => (a < b ? -1 : 1));
}
