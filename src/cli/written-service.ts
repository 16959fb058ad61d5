/**
 * Writes a service as a manifest, so that reading the manifest gives the same service. Numbers get
 * units if that loses nothing, and empty defaults are omitted.
 */

import {
  DEFAULT_NAMESPACE,
  FULL_NAME_PATTERN,
  namespaceOf,
  shortName,
} from '../core/base/namespaces.ts';
import { wordForUsers } from '../core/base/site-word.ts';
import { writtenBytes, writtenCores, writtenDuration } from '../core/base/written-units.ts';
import type { NamespaceSpec } from '../core/kinds/namespace/schema.ts';
import { kindNamed } from '../core/kinds/registry.ts';
import type { RolloutPolicy } from '../core/model/rollouts/policy.ts';
import { API_VERSION, type ServiceSpec } from '../core/model/spec/service.ts';
import type { ApplicationView } from '../services/applications/core/view-schema.ts';

export interface ManifestService {
  readonly labels: Readonly<Record<string, string>>;
  readonly spec: unknown;
}

/**
 * Converts a resource to the form in which a user would write its manifest. `kind` is spelt as in
 * manifests, for example `Service`.
 */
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
  if (!kindNamed(kind)?.isNamespaced || !FULL_NAME_PATTERN.test(name)) return { name };
  const namespace = namespaceOf(name);
  return namespace === DEFAULT_NAMESPACE ? { name } : { name: shortName(name), namespace };
}

/**
 * Converts a spec to the form in which a user would write it. The API has already validated `spec`
 * with the schema of this kind.
 */
export function writtenSpecOf(kind: string, spec: unknown): unknown {
  if (kind === 'Service') return writtenSpec(spec as ServiceSpec);
  if (kind === 'Namespace') return writtenNamespace(spec as NamespaceSpec);
  if (kind === 'Application') return writtenApplication(spec as ApplicationView['spec']);
  return kindNamed(kind)?.writtenSpec?.(spec) ?? spec;
}

function writtenApplication({ resources, ...spec }: ApplicationView['spec']): object {
  const written = resources.map(({ kind, metadata: { labels, name }, spec }) =>
    writtenResource(kind, name, { labels, spec }),
  );
  return written.length > 0 ? { ...spec, resources: written } : spec;
}

function writtenNamespace(spec: NamespaceSpec): object {
  if (!spec.quota) return spec;
  const { cpu, disk, memory } = spec.quota;
  const amounts = {
    ...(cpu !== undefined && { cpu: writtenCores(cpu) }),
    ...(memory !== undefined && { memory: writtenBytes(memory) }),
    ...(disk !== undefined && { disk: writtenBytes(disk) }),
  };
  return { ...spec, quota: { ...spec.quota, ...amounts } };
}

function writtenRollout({ waves, ...policy }: RolloutPolicy): object {
  const written = waves.map((wave) => ({
    ...wave,
    ...(wave.share !== undefined && { share: `${wave.share}%` }),
    soak: writtenDuration(wave.soak),
    maxFailed: `${wave.maxFailed}%`,
  }));
  return { waves: written, ...policy };
}

const CHECK_DURATIONS = ['interval', 'timeout', 'startPeriod', 'startInterval'];

function writtenHealth(health: ServiceSpec['health']): object {
  const write = ([field, value]: [string, unknown]) => [
    field,
    CHECK_DURATIONS.includes(field) && typeof value === 'number' ? writtenDuration(value) : value,
  ];
  return Object.fromEntries(
    Object.entries(health).flatMap(([kind, check]) =>
      check === undefined ? [] : [[kind, Object.fromEntries(Object.entries(check).map(write))]],
    ),
  );
}

export function writtenSpec(spec: ServiceSpec): Record<string, unknown> {
  const { resources, disconnect, restart, update, health, stopGrace, placement, uses, ...rest } =
    spec;
  const { autoscale, selfOrganising } = spec;
  const { cluster, ...otherPlacement } = placement;
  const written = {
    ...withWrittenBackup(rest),
    volumes: spec.volumes.map(withWrittenBackup),
    ...(spec.runtime === 'container' && {
      shmSize: spec.shmSize === undefined ? undefined : writtenBytes(spec.shmSize),
      tmpfs: spec.tmpfs?.map(({ size, ...folder }) => ({
        ...folder,
        ...(size !== undefined && { size: writtenBytes(size) }),
      })),
    }),
    configs: spec.configs.map(withWrittenMode),
    secrets: spec.secrets.map(withWrittenMode),
    files: spec.files.map(withWrittenMode),
    artifacts: spec.artifacts.map(withWrittenMode),
    resources: {
      cpu: writtenCores(resources.cpu),
      ...(resources.memory !== undefined && { memory: writtenBytes(resources.memory) }),
      disk: writtenBytes(resources.disk),
      ...(resources.devices && { devices: resources.devices }),
      ...(resources.limits && { limits: writtenLimits(resources.limits) }),
    },
    placement: withoutEmpty({ ...otherPlacement, site: cluster }),
    update: {
      ...update,
      provenAfter: writtenDuration(update.provenAfter),
      deadline: writtenDuration(update.deadline),
      ...(update.maxLock !== undefined && { maxLock: writtenDuration(update.maxLock) }),
    },
    ...(spec.rollout && { rollout: writtenRollout(spec.rollout) }),
    restart: {
      ...restart,
      backoff: writtenDuration(restart.backoff),
      maxBackoff: writtenDuration(restart.maxBackoff),
      resetAfter: writtenDuration(restart.resetAfter),
    },
    disconnect: {
      ...disconnect,
      ...(disconnect.lostAfter !== undefined && {
        lostAfter: writtenDuration(disconnect.lostAfter),
      }),
      ...(disconnect.stopOnNodeAfter !== undefined && {
        stopOnNodeAfter: writtenDuration(disconnect.stopOnNodeAfter),
      }),
    },
    health: writtenHealth(health),
    ...(autoscale && { autoscale: writtenAutoscale(autoscale) }),
    ...(selfOrganising && {
      selfOrganising: {
        ...selfOrganising,
        ...(selfOrganising.latency !== undefined && {
          latency: writtenDuration(selfOrganising.latency),
        }),
        idleAfter: writtenDuration(selfOrganising.idleAfter),
      },
    }),
    uses: uses.map(({ near, ...use }) => ({
      ...use,
      ...(near !== undefined && {
        near: typeof near === 'number' ? writtenDuration(near) : wordForUsers(near),
      }),
    })),
    stopGrace: writtenDuration(stopGrace),
  };
  return withoutEmpty(written);
}

function writtenAutoscale(autoscale: NonNullable<ServiceSpec['autoscale']>): object {
  return {
    ...autoscale,
    ...(autoscale.cpu !== undefined && { cpu: `${autoscale.cpu}%` }),
    tolerance: `${autoscale.tolerance}%`,
    upAfter: writtenDuration(autoscale.upAfter),
    downAfter: writtenDuration(autoscale.downAfter),
  };
}

function withWrittenBackup(owner: Pick<ServiceSpec, 'backup'>): object {
  const { backup } = owner;
  if (typeof backup !== 'object' || !backup.restoreIfMissing) return owner;
  const restoreIfMissing = { maxAge: writtenDuration(backup.restoreIfMissing.maxAge) };
  return { ...owner, backup: { ...backup, restoreIfMissing } };
}

function withWrittenMode(file: { readonly mode?: number | undefined }): object {
  return file.mode === undefined ? file : { ...file, mode: file.mode.toString(8).padStart(4, '0') };
}

function writtenLimits(limits: NonNullable<ServiceSpec['resources']['limits']>): object {
  const { cpu, memory, memorySwap = 0 } = limits;
  const amounts = {
    ...(cpu !== undefined && { cpu: writtenCores(cpu) }),
    ...(memory !== undefined && { memory: writtenBytes(memory) }),
    ...(memorySwap > 0 && { memorySwap: writtenBytes(memorySwap) }),
  };
  return { ...limits, ...amounts };
}

/**
 * Removes empty values, because they equal the defaults. An empty `command` or `entrypoint` is
 * kept, because it overrides that of the image.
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
