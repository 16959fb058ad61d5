/**
 * Watches the free space of a node's disk, and measures the files of instances and tasks when
 * `DiskPressure` asks for it (ADR 0039).
 */

import type { MachineLoop, ProbeHandle } from '../../async/machine-loop.ts';
import { scopeOfInstance } from '../../core/access/scopes.ts';
import type { Agent } from '../../core/agent/agent.ts';
import type { AgentInput } from '../../core/agent/contract.ts';
import { DiskPressure, type DiskWorkload } from '../../core/agent/disk-pressure.ts';
import { isEqual } from '../../core/base/equal.ts';
import { DiskQuotas } from '../../core/model/messages/disk-quotas.ts';
import type { DiskUse, DiskVerdict } from '../../core/model/messages/disk-use.ts';
import { exclusiveFoldersOf } from '../../core/model/spec/host-folders.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import {
  fullVolumeName,
  hasState,
  IMAGE_VOLUMES,
  isShared,
  volumeOwner,
} from '../../core/model/spec/volume.ts';
import type { Clock } from '../../ports/clock.ts';
import type { DiskMeter, Meter } from '../../ports/meter.ts';
import type { Runtime } from '../../ports/runtime.ts';
import type { Store } from '../../ports/store.ts';
import { sha256 } from '../sha256.ts';
import type { NodeRuntimes } from './node-runtimes.ts';
import type { WorkloadDriver } from './workload-driver.ts';

/** The interval between checks of the free space. Each check costs only one statfs(2) call. */
const CHECK_MS = 2_000;

export interface DiskGuardComponents {
  readonly loop: MachineLoop;
  readonly clock: Clock;
  readonly store: Store;
  readonly meter: Pick<Meter, 'disk'>;
  readonly runtimes: Pick<NodeRuntimes, 'get'>;
  readonly workloads: Pick<WorkloadDriver, 'diskChecked' | 'running'> | undefined;
  readonly core: Pick<Agent, 'assignments' | 'reports'>;
  readonly failed: (error: Error) => void;
}

interface MeasurableWorkload extends DiskWorkload {
  readonly runtime: () => Runtime;
  /** The folders of the workload's declared volumes, relative to the data directory. */
  readonly volumeFolders: readonly string[];
  readonly hasState: boolean;
}

export class DiskGuard {
  /**
   * The quotas that the parent has sent in the current session, or in the last one while it is
   * offline.
   */
  readonly quotas = new DiskQuotas();
  readonly #components: DiskGuardComponents;
  readonly #take: (input: AgentInput) => void;
  /** The stopped instances that have a marker on disk. */
  readonly #marked = new Set<string>();
  #reported: unknown = null;
  #probe: ProbeHandle | undefined;
  #isClosed = false;

  constructor(components: DiskGuardComponents, take: (input: AgentInput) => void) {
    this.#take = take;
    this.#components = components;
  }

  /** Returns, by id, the stop reasons of the instances that were stopped before a restart. */
  async start(ids: readonly string[]): Promise<DiskVerdict['stops']> {
    const { clock, failed, loop, meter, store } = this.#components;
    const { disk } = meter;
    if (!disk) return new Map();
    for (const id of ids) if (await store.read(markerOf(id))) this.#marked.add(id);
    const pressure = new DiskPressure(clock.elapsedMs(), disk.space(), [...this.#marked]);
    const run = () => this.#check(pressure, disk).catch(failed);
    if (!this.#isClosed) this.#probe = loop.add({ subject: 'the disk', everyMs: CHECK_MS, run });
    return new Map(pressure.stops);
  }

  close(): void {
    this.#isClosed = true;
    this.#probe?.remove();
  }

  async #check(pressure: DiskPressure, disk: DiskMeter): Promise<void> {
    const { clock } = this.#components;
    const workloads = this.#workloads();
    const startedMs = clock.elapsedMs();
    const due = new Set(pressure.check(startedMs, disk.space(), workloads));
    if (due.size > 0) {
      const uses = new Map<string, DiskUse>();
      for (const workload of workloads) {
        if (!due.has(workload.id) || this.#isClosed) continue;
        const use = await measure(workload, disk).catch(() => null); // the engine may be down
        if (use) uses.set(workload.id, use);
      }
      pressure.measured(clock.elapsedMs(), clock.elapsedMs() - startedMs, disk.space(), uses);
    }
    if (this.#isClosed) return;
    const verdict = { warnings: new Map(pressure.warnings), stops: new Map(pressure.stops) };
    const entries = [[...verdict.warnings], [...verdict.stops]];
    if (!isEqual(entries, this.#reported)) {
      this.#reported = entries;
      this.#take({ type: 'diskChecked', verdict });
      this.#components.workloads?.diskChecked(verdict);
    }
    await this.#mark(verdict.stops).catch(() => undefined); // the next check tries again
  }

  #workloads(): readonly MeasurableWorkload[] {
    const { core, runtimes, workloads: others } = this.#components;
    const workloads = new Map<string, MeasurableWorkload>();
    // Skip a successor that is still waiting to start. It has written nothing yet, although its
    // spec already names the volumes.
    const hasStarted = (id: string) =>
      this.#marked.has(id) || core.reports.get(id)?.state !== 'SCHEDULED_NODE';
    const started = core.assignments.filter(({ id }) => hasStarted(id));
    const stateful = started.filter(({ spec }) => hasState(spec));
    const othersOf = (id: string) => stateful.flatMap((one) => (one.id === id ? [] : one.spec));
    for (const { id, service, spec } of started)
      if (!workloads.has(id))
        workloads.set(id, {
          id,
          declaredBytes: spec.resources.disk,
          quotaBytes: this.quotas.isEmpty ? null : this.quotas.bytesOf(scopeOfInstance(id)),
          runtime: () => runtimes.get(spec.runtime),
          volumeFolders: volumeFoldersOf(volumeOwner(id, service), spec),
          hasState: hasState(spec),
          hostFolders: hasState(spec) ? exclusiveFoldersOf(spec, othersOf(id)) : [],
        });
    for (const { declaredBytes, id, runtime, scope } of others?.running ?? []) {
      const quotaBytes = this.quotas.bytesOf(scope);
      workloads.set(id, {
        id,
        declaredBytes,
        quotaBytes,
        runtime: () => runtime,
        volumeFolders: [],
        hasState: false,
      });
    }
    return [...workloads.values()];
  }

  /**
   * Keeps a marker on disk for each instance in `stops`. Markers are empty files, so they can be
   * written even when the disk has no free blocks.
   */
  async #mark(stops: DiskVerdict['stops']): Promise<void> {
    const { core, store } = this.#components;
    for (const id of this.#marked) {
      if (stops.has(id)) continue;
      await store.remove(markerOf(id));
      this.#marked.delete(id);
    }
    for (const id of stops.keys()) {
      if (this.#marked.has(id) || !core.assignments.some((one) => one.id === id)) continue;
      await store.write(markerOf(id), new Uint8Array());
      this.#marked.add(id);
    }
  }
}

/**
 * A shared volume counts for every service that can write to it, because the node cannot tell which
 * of them fills it.
 */
function volumeFoldersOf(service: string, { volumes }: ServiceSpec): string[] {
  const own = volumes.every(isShared) ? [] : [service];
  const shared = volumes
    .filter((volume) => isShared(volume) && !volume.readOnly)
    .map((volume) => fullVolumeName(service, volume))
    .filter((name) => !own.some((folder) => name.startsWith(`${folder}/`)));
  return [...new Set([...own, ...shared])].map((name) => `volumes/${name}`);
}

async function measure(workload: MeasurableWorkload, disk: DiskMeter): Promise<DiskUse> {
  const { hostFolders = [], id, runtime, volumeFolders } = workload;
  const own = (await runtime().writablePlaces?.(id)) ?? [];
  const keepsData =
    workload.hasState || own.some(({ path }) => path.includes(`/${IMAGE_VOLUMES}/`));
  // The volumes declared by a container's image are inside the service's folder, so filter them
  // out to avoid counting them twice.
  const places = [
    ...own.filter(({ path }) => !volumeFolders.some((folder) => path.includes(`/${folder}/`))),
    ...volumeFolders.map((path) => ({ path })),
  ];
  const mounted = hostFolders.map((path) => ({ path, isHostFolder: true }));
  const { bytes, localBytes } = await disk.measure([...places, ...mounted]);
  return { bytes, localBytes, keepsData };
}

function markerOf(id: string): string {
  return `disk-stop-${sha256(id).slice(0, 32)}`;
}
