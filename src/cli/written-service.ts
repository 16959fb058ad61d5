/**
 * Writes a service as a manifest, so that reading the manifest gives the same service. Numbers get
 * units if that loses nothing, and empty defaults are omitted.
 */

import { formatDuration, parseDurationMs } from '../core/base/duration.ts';
import {
  DEFAULT_NAMESPACE,
  FULL_NAME_PATTERN,
  namespaceOf,
  shortName,
} from '../core/base/namespaces.ts';
import { formatBytes, formatCores, parseBytes, parseCores } from '../core/base/quantity.ts';
import type { NamespaceSpec } from '../core/kinds/namespace/schema.ts';
import { REFERENCE_FIELDS } from '../core/kinds/references.ts';
import { API_VERSION, type ServiceSpec } from '../core/model/spec/service.ts';
import type { TopologySpec } from '../features/micro-clouds/core/topology.ts';

export interface ManifestService {
  readonly labels: Readonly<Record<string, string>>;
  readonly spec: unknown;
}

/** `kind`: as manifests write it, for example `Service`. */
export function writtenResource(
  kind: string,
  name: string,
  { labels, spec }: ManifestService,
): Record<string, unknown> {
  return {
    apiVersion: API_VERSION,
    kind,
    metadata: { ...writtenName(kind, name), ...(Object.keys(labels).length > 0 && { labels }) },
    spec: writtenSpecOf(kind, spec),
  };
}

function writtenName(kind: string, name: string): { name: string; namespace?: string } {
  if (!(kind in REFERENCE_FIELDS) || !FULL_NAME_PATTERN.test(name)) return { name };
  const namespace = namespaceOf(name);
  return namespace === DEFAULT_NAMESPACE ? { name } : { name: shortName(name), namespace };
}

/** The API has checked the spec with the schema of this kind. */
export function writtenSpecOf(kind: string, spec: unknown): unknown {
  if (kind === 'Service') return writtenSpec(spec as ServiceSpec);
  if (kind === 'Namespace') return writtenNamespace(spec as NamespaceSpec);
  return kind === 'Topology' ? writtenTopology(spec as TopologySpec) : spec;
}

function writtenNamespace(spec: NamespaceSpec): object {
  if (!spec.quota) return spec;
  const { cpu, disk, memory } = spec.quota;
  const amounts = {
    ...(cpu !== undefined && { cpu: cores(cpu) }),
    ...(memory !== undefined && { memory: bytes(memory) }),
    ...(disk !== undefined && { disk: bytes(disk) }),
  };
  return { ...spec, quota: { ...spec.quota, ...amounts } };
}

function writtenTopology({ regions, ...spec }: TopologySpec): object {
  const written = Object.entries(regions).map(([region, clusters]) => [
    region,
    Object.fromEntries(
      Object.entries(clusters).map(([name, { retention, ...cluster }]) => [
        name,
        { ...cluster, ...(retention !== undefined && { retention: duration(retention) }) },
      ]),
    ),
  ]);
  return { ...spec, regions: Object.fromEntries(written) };
}

export function writtenSpec(spec: ServiceSpec): Record<string, unknown> {
  const { resources, disconnect, restart, update, health, stopGrace, placement, uses, ...rest } =
    spec;
  const { selfOrganising } = spec;
  const written = {
    ...rest,
    ...(spec.runtime === 'container' && {
      tmpfs: spec.tmpfs?.map(({ path, size }) => ({
        path,
        ...(size !== undefined && { size: bytes(size) }),
      })),
    }),
    resources: {
      cpu: cores(resources.cpu),
      ...(resources.memory !== undefined && { memory: bytes(resources.memory) }),
      disk: bytes(resources.disk),
      ...(resources.devices && { devices: resources.devices }),
    },
    placement: withoutEmpty(placement),
    update: {
      ...update,
      provenAfter: duration(update.provenAfter),
      deadline: duration(update.deadline),
    },
    restart: {
      backoff: duration(restart.backoff),
      maxBackoff: duration(restart.maxBackoff),
      resetAfter: duration(restart.resetAfter),
    },
    disconnect: {
      ...disconnect,
      ...(disconnect.lostAfter !== undefined && { lostAfter: duration(disconnect.lostAfter) }),
      ...(disconnect.stopOnNodeAfter !== undefined && {
        stopOnNodeAfter: duration(disconnect.stopOnNodeAfter),
      }),
    },
    health: Object.fromEntries(
      Object.entries(health).flatMap(([kind, check]) => {
        if (check === undefined) return [];
        const { interval, timeout } = check;
        return [[kind, { ...check, interval: duration(interval), timeout: duration(timeout) }]];
      }),
    ),
    ...(selfOrganising && {
      selfOrganising: {
        ...selfOrganising,
        ...(selfOrganising.latency !== undefined && { latency: duration(selfOrganising.latency) }),
        idleAfter: duration(selfOrganising.idleAfter),
      },
    }),
    uses: uses.map(({ near, ...use }) => ({
      ...use,
      ...(near !== undefined && { near: typeof near === 'number' ? duration(near) : near }),
    })),
    stopGrace: duration(stopGrace),
  };
  return withoutEmpty(written);
}

/**
 * An empty `command` or `entrypoint` replaces that of the image, so it is kept. All other empty
 * values are defaults.
 */
function withoutEmpty(value: object): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(value).filter(([key, inner]) => {
      if (inner === undefined) return false;
      if (key === 'command' || key === 'entrypoint') return true;
      if (typeof inner !== 'object' || inner === null) return true;
      return Object.keys(inner).length > 0;
    }),
  );
}

const cores = exactly(formatCores, parseCores);
const bytes = exactly(formatBytes, parseBytes);
const duration = exactly(formatDuration, parseDurationMs);

/** Returns a string with a unit if parsing it gives the same number, and otherwise the number. */
function exactly(format: (value: number) => string, parse: (text: string) => number | null) {
  return (value: number): string | number => {
    const text = format(value);
    return parse(text) === value && !/^\d+$/.test(text) ? text : value;
  };
}
