/**
 * Stores the output files of tasks as objects at the orchestrator that received the request (ADR
 * 0034).
 *
 *  - outputs/own-site-only: A site chooses the names in its results, so an output with such a name
 *    in its key never replaces the output of another site.
 */

import { isName } from '../../../core/base/ids.ts';
import { namespaceOfKey } from '../../../core/base/namespaces.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import { explainScarcity, NO_USE } from '../../../core/capacity/quota-use.ts';
import {
  keyAt,
  type ObjectValue,
  objectKeySchema,
  usesSiteName,
} from '../../../core/model/object.ts';
import { regionOfSite, splitSitePath } from '../../../core/model/sites/site-path.ts';
import type { FileBlob } from '../../../core/model/spec/artifact.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { declaredSite, declaredSites } from '../../../services/sites/core/declared-sites.ts';
import { artifactLimits } from '../../artifacts/core/limits.ts';
import type { ObjectTable } from '../../artifacts/core/object-table.ts';
import type { TaskReport, TaskRules } from './task-messages.ts';
import type { QuotaLookup } from './task-quotas.ts';

/** Lists all output files in a report, including those of its per-node results. */
export function filesOf({ outputs = [], places = [] }: TaskReport): FileBlob[] {
  return [...outputs, ...places.flatMap((place) => place.outputs ?? [])];
}

export interface OutputsStore {
  readonly objects: ObjectTable;
  readonly state: OrchestratorState;
  readonly checksWriters?: true | undefined;
}

/**
 * Only the first name in a node's path is authenticated, so a stolen site could invent a site below
 * itself with the name of another shop.
 */
function isImpersonating(state: OrchestratorState, node: string): boolean {
  const site = regionOfSite(node);
  const name = site.slice(site.lastIndexOf('/') + 1);
  if (name === site || declaredSite(state, site)) return false;
  return (
    name === state.name ||
    state.children.get(name)?.record.kind === 'cluster' ||
    declaredSites(state).some((one) => `/${one.name}`.endsWith(`/${name}`))
  );
}

/** Whether an administrator has given the site its name. Empty stands for the own nodes. */
function isNamedHere(state: OrchestratorState, site: string): boolean {
  return !site.includes('/') || declaredSite(state, site) !== undefined;
}

/** Whether `site` may replace the output of `writer` (outputs/own-site-only). */
function mayReplace(state: OrchestratorState, template: string, site: string, writer = site) {
  const hasLeft = writer !== '' && !state.children.has(splitSitePath(writer)[0]);
  if (writer === site || hasLeft) return true;
  // An invented site must not be able to reserve the name of a known one.
  return usesSiteName(template) && isNamedHere(state, site) && !isNamedHere(state, writer);
}

/** Expands the key of an output for the node at `path`, or explains why the key is refused. */
function resolveKey(
  state: OrchestratorState,
  template: string,
  path: string,
): Result<string, string> {
  if (!path.split('/').every(isName)) return refused('a result has an invalid node name');
  // Without a node, a site would pass for one of this orchestrator's own nodes.
  if (usesSiteName(template) && state.children.get(path)?.record.kind === 'cluster')
    return refused(`a result of ${path} has no node name`);
  if (usesSiteName(template) && isImpersonating(state, path))
    return refused(
      `${regionOfSite(path)} has the name of another site, whose output it would replace; if it is genuine, declare its Site`,
    );
  const key = keyAt(template, state.name, path);
  return objectKeySchema.safeParse(key).success
    ? ok(key)
    : refused(`"${key}" is not a valid object key`);
}

/**
 * Stores the output files that `child` reported as objects. Returns null on success, or the reason
 * why they cannot be stored.
 */
export function storeOutputs(
  { checksWriters, objects, state }: OutputsStore,
  { outputs: declared }: TaskRules,
  child: string,
  report: TaskReport,
  { atMs, quotas }: { readonly atMs: number; readonly quotas: QuotaLookup },
): string | null {
  const values = new Map<string, ObjectValue>();
  const writers = new Map<string, string>();
  let refusal: string | null = null;
  for (const { node, outputs = [] } of report.places ?? [report]) {
    const path = node === undefined ? child : `${child}/${node}`;
    const isCluster = state.children.get(path)?.record.kind === 'cluster';
    const site = isCluster ? path : regionOfSite(path);
    for (const [index, file] of outputs.entries()) {
      const template = declared[index]?.object ?? '';
      const key = resolveKey(state, template, path);
      // One site of a region must not keep the files of the others from being stored.
      if (!key.ok) {
        refusal ??= key.error;
        continue;
      }
      if (checksWriters && key.value !== template) {
        const writer = writers.get(key.value) ?? objects.writerOf(key.value);
        if (!mayReplace(state, template, site, writer)) {
          refusal ??= `${path} would replace ${key.value}, the output of ${writer || state.name}; make the key unique with \${site.name}, or delete the object`;
          continue;
        }
        writers.set(key.value, site);
      }
      values.set(key.value, { key: key.value, ...file, ttl: declared[index]?.ttl });
    }
  }
  const added = [...values.keys()].filter((key) => objects.get(key) === undefined).length;
  if (objects.size + added > artifactLimits.objects)
    return `its output files cannot be stored: the limit of ${artifactLimits.objects} objects is reached`;
  for (const namespace of new Set([...values.keys()].map(namespaceOfKey))) {
    const found = quotas(namespace);
    const growth = { ...NO_USE, disk: objects.growthIn(namespace, [...values.values()]) };
    const scarcity = found && explainScarcity(found.quota, found.use, growth);
    if (scarcity) return `its output files exceed the quota of ${namespace}, ${scarcity}`;
  }
  for (const value of values.values()) if (!objects.has(value)) objects.set(value, atMs);
  for (const [key, site] of writers) objects.noteWriter(key, site);
  return refusal;
}
