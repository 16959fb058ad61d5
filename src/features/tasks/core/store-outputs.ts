/**
 * Stores the output files of tasks as objects at the orchestrator that received the request (ADR
 * 0030).
 */

import { namespaceOfKey } from '../../../core/base/namespaces.ts';
import { explainScarcity, NO_USE } from '../../../core/capacity/quota-use.ts';
import { keyAt, type ObjectValue, objectKeySchema } from '../../../core/model/object.ts';
import type { FileBlob } from '../../../core/model/spec/artifact.ts';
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
  /** The name of this orchestrator, for the keys of its own nodes. */
  readonly name: string;
}

/**
 * Stores the output files that `child` reported as objects. Returns null on success, or the reason
 * why they cannot be stored.
 */
export function storeOutputs(
  { name, objects }: OutputsStore,
  { outputs: declared }: TaskRules,
  child: string,
  report: TaskReport,
  { atMs, quotas }: { readonly atMs: number; readonly quotas: QuotaLookup },
): string | null {
  const values = new Map<string, ObjectValue>();
  for (const { node, outputs = [] } of report.places ?? [report]) {
    const path = node === undefined ? child : `${child}/${node}`;
    for (const [index, file] of outputs.entries()) {
      const key = keyAt(declared[index]?.object ?? '', name, path);
      if (!objectKeySchema.safeParse(key).success) return `"${key}" is not a valid object key`;
      values.set(key, { key, ...file });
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
  for (const value of values.values())
    if (objects.get(value.key)?.sha256 !== value.sha256) objects.set(value, atMs);
  return null;
}
