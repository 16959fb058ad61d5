/** Compares two specs of a service to determine what the change means for running instances. */

import { isEqual } from '../../base/equal.ts';
import { isAbsent } from './membership.ts';
import { isForProgram } from './secrets.ts';
import type { InstanceFile, ServiceSpec } from './service.ts';
import { comparableTable } from './site-table-schema.ts';
import { writeSpec } from './stored-spec.ts';

/**
 * How a change of the spec affects running instances. With `settings`, they get the new settings
 * without a restart, as in Nomad. With `instances`, all of them are replaced. Changing only
 * `replicas` counts as `none`.
 */
export type SpecChange = 'none' | 'settings' | 'instances';

export function changeOf(before: ServiceSpec, after: ServiceSpec): SpecChange {
  if (!isSameProgram(before, after) || !isSamePlace(before, after)) return 'instances';
  return isEqual(settingsOf(before), settingsOf(after)) ? 'none' : 'settings';
}

/**
 * Whether both specs run the same program. In an application, that includes `dependsOn`: a setting
 * reaches all sites at once and outlasts their rollbacks, so a member could be left waiting for
 * another one that its site does not have.
 */
export function isSameProgram(before: ServiceSpec, after: ServiceSpec): boolean {
  const [old, now] = [before, after].map((spec) =>
    spec.application && !isAbsent(spec) ? spec.dependsOn : undefined,
  );
  return isEqual(old, now) && isSameProcess(before, after);
}

/** Whether an instance can switch from one spec to the other without a restart. */
export function isSameProcess(before: ServiceSpec, after: ServiceSpec): boolean {
  if (isAbsent(before) || isAbsent(after)) return isAbsent(before) === isAbsent(after);
  return isEqual(programOf(before), programOf(after)) && isEqual(mountsOf(before), mountsOf(after));
}

/** A running container cannot get or lose the mount of a file (containers/files-are-mounts). */
function mountsOf({ files, runtime }: ServiceSpec): unknown {
  if (runtime !== 'container') return null;
  return files.map(({ path, readOnly = false }) => `${readOnly} ${path}`).sort();
}

/** Whether both specs accept the same nodes. */
export function isSamePlace(before: ServiceSpec, after: ServiceSpec): boolean {
  return isEqual(acceptedNodesOf(before), acceptedNodesOf(after));
}

/**
 * Returns the parts of a spec that are compared to detect changed settings. It omits the
 * ciphertexts, which differ even for the same contents, and a numeric `replicas`, which is not sent
 * to children. `per-node` and `per-site` are sent, so they are kept.
 */
function settingsOf({
  isConfidential,
  replicas,
  sealed,
  siteTable: _,
  ...spec
}: ServiceSpec): unknown {
  const places = typeof replicas === 'number' ? null : replicas;
  return { ...spec, replicas: places, sealed: sealed?.used };
}

/** The files and secret folders whose new contents can be delivered to running instances. */
export function changedContents(
  before: ServiceSpec,
  after: ServiceSpec,
): readonly Pick<InstanceFile, 'onChange'>[] {
  const texts = new Map(before.files.map(({ path, text }) => [path, text]));
  const digests = new Set(before.sealed?.used.map(({ digest }) => digest));
  const secrets = after.sealed?.used ?? [];
  return [
    ...after.files.filter(({ path, text }) => texts.get(path) !== text),
    ...secrets.filter((use) => isForProgram(use) && !digests.has(use.digest)),
  ];
}

/**
 * Returns the parts of a spec that cannot change without a restart: everything except settings,
 * placement, and files that can be updated while the program runs.
 */
export function programOf({
  application,
  autoscale,
  backup,
  confined,
  replicas,
  update,
  rollout,
  restart,
  dependsOn,
  stopGrace,
  disconnect,
  placement,
  priority,
  files,
  isConfidential,
  sealed,
  selfOrganising,
  publish,
  sharedWith,
  siteTable,
  ...program
}: ServiceSpec): unknown {
  return {
    ...program,
    // A running program cannot be given the socket of its update lock.
    ...(update.maxLock !== undefined && { hasUpdateLock: true }),
    ports: program.ports.map((port) => ({ ...port, reach: port.reach ?? 'network' })),
    volumes: program.volumes.map(({ backup: _, cache: __, ...volume }) => volume),
    ...('mounts' in program && { mounts: program.mounts.map(({ cache: _, ...mount }) => mount) }),
    // Any change of the table makes a new version. `changeAtChild` decides which sites restart.
    siteTable: comparableTable(siteTable),
    files: files.filter(({ onChange }) => onChange === 'restart'),
    sealed: (sealed?.used ?? [])
      .filter(isForProgram)
      // Compare a secret's digest only if a change requires a restart. A running container cannot
      // change its mounted folders, but the files in them can be updated.
      .map(({ digest, ...use }) => (use.onChange === 'restart' ? { ...use, digest } : use)),
  };
}

/** A text to hash. It leaves out the secrets, which may have been rotated before a rollback. */
export function describeProgram(service: string, spec: ServiceSpec): string {
  const sortKeys = (_key: string, value: unknown) =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value;
  return JSON.stringify([service, programOf({ ...spec, sealed: undefined })], sortKeys);
}

/**
 * Returns the placement constraints of a spec. The policy is left out, because it only ranks the
 * eligible nodes for new instances.
 */
function acceptedNodesOf({ placement: { policy, ...conditions } }: ServiceSpec): unknown {
  return conditions;
}

/** The fields in which the specs differ, such as `image: web:1 -> web:2` or `env.LEVEL`. */
export function changedFields(before: ServiceSpec, after: ServiceSpec): string[] {
  const [old, now] = [before, after].map(
    (spec) =>
      writeSpec({ ...spec, isConfidential: undefined, replicas: 1 }) as Readonly<
        Record<string, unknown>
      >,
  );
  return fieldNames(old, now).flatMap((name) => {
    const [from, to] = [old?.[name], now?.[name]];
    if (isEqual(from, to)) return [];
    if (name === 'env')
      return fieldNames(from, to).flatMap((key) => changedVariable(key, from, to));
    const isShort = [from, to].every((one) => typeof one === 'string' && one.length <= SHORT);
    return isShort ? `${name}: ${from} -> ${to}` : name;
  });
}

const SHORT = 60;

function fieldNames(...objects: readonly unknown[]): string[] {
  return [...new Set(objects.flatMap((object) => Object.keys(object ?? {})))];
}

/**
 * Returns `env.KEY` if the environment variable has changed. The value is not shown, because it may
 * be a password.
 */
function changedVariable(key: string, from: unknown, to: unknown): string[] {
  const [before, after] = [from, to].map(
    (env) => (env as Record<string, string> | undefined)?.[key],
  );
  return before === after ? [] : [`env.${key}`];
}
