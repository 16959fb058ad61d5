/**
 * The releases of a service outside an application. Its configs and artifacts are resources of
 * their own, which a rollback must leave alone, so a release keeps their contents.
 * The last entry has no members, because the service itself is their copy (releases/stored-once).
 */

import { must } from '../../core/base/assert.ts';
import { isEqual } from '../../core/base/equal.ts';
import { namespaceOf } from '../../core/base/namespaces.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { readSpec, writeSpec } from '../../core/model/spec/stored-spec.ts';
import type { ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import {
  type Contents,
  previewContents,
  withContents,
} from '../../services/reconcile/core/contents.ts';
import type { StoredMember } from './history.ts';
import { entriesOf, storeEntries, subjectOf } from './history.ts';

const CONTENTS_KIND = 'Contents';

interface ReleasedContents extends Pick<ServiceSpec, 'env' | 'files' | 'blobs'> {
  readonly configVariables?: string[] | undefined;
}

/** The members of a release with this spec. `declared` is the spec without its contents. */
export function listLoneMembers(
  name: string,
  complete: ServiceSpec,
  declared: ServiceSpec = complete,
): StoredMember[] {
  const { blobs, env, files, siteTable } = complete;
  const service = { kind: 'Service', name, labels: {}, spec: writeSpec(declared) };
  if (declared.configs.length === 0 && !blobs) return [service];
  const spec: ReleasedContents = { env, files, blobs, configVariables: siteTable?.configVariables };
  return [service, { kind: CONTENTS_KIND, name, labels: {}, spec }];
}

export function listCurrentMembers({
  declared,
  generation,
  key,
  specs,
}: ServiceRecord): StoredMember[] {
  return listLoneMembers(key, must(specs.get(generation), 'current spec'), declared);
}

/** Call this before the service's spec is replaced, so that its release can be restored. */
export function keepRelease(state: OrchestratorState, service: ServiceRecord): void {
  if (service.owner !== 'user' || service.application !== undefined) return;
  const entries = entriesOf(state, subjectOf(service));
  const last = entries.at(-1);
  if (last?.members.length !== 0) return;
  const members = listCurrentMembers(service);
  storeEntries(state, subjectOf(service), entries.with(-1, { ...last, members }));
}

export function releasedContentsOf(members: readonly StoredMember[]): ReleasedContents | undefined {
  // The cast is safe, because only `listLoneMembers` writes this kind.
  return members.find(({ kind }) => kind === CONTENTS_KIND)?.spec as ReleasedContents | undefined;
}

export interface RenderedRelease {
  readonly spec: ServiceSpec;
  readonly declared: ServiceSpec | undefined;
}

/** The spec of an earlier release, with the values and secrets that are declared today. */
export function renderLoneRelease(
  state: Contents,
  members: readonly StoredMember[],
): RenderedRelease {
  const { name, spec: stored } = must(members[0], 'the service of a release');
  const declared = readSpec(stored);
  const contents = releasedContentsOf(members);
  if (!contents) {
    const spec = withContents(state, declared, namespaceOf(name));
    return { spec, declared: spec === declared ? undefined : declared };
  }
  const { blobs, configVariables = [], env, files } = contents;
  const spec = withContents(state, { ...declared, configs: [], env, files }, namespaceOf(name));
  const siteTable = spec.siteTable && { siteTable: { ...spec.siteTable, configVariables } };
  return { spec: { ...spec, blobs, ...siteTable }, declared };
}

/**
 * The contents that a rollback has restored, and those that the service gets if it is applied as
 * `declared`, with the configs in `next`. Undefined unless a rollback is in force and they differ.
 */
export function compareRestoredContents(
  state: OrchestratorState,
  service: ServiceRecord,
  { declared, next }: { readonly declared: ServiceSpec; readonly next: OrchestratorState },
) {
  const { cause = 'apply' } = entriesOf(state, subjectOf(service)).at(-1) ?? {};
  if (cause === 'apply' || service.application !== undefined) return undefined;
  const pick = ({ blobs, env, files }: ServiceSpec) => ({ env, files, ...(blobs && { blobs }) });
  const before = pick(must(service.specs.get(service.generation), 'current spec'));
  const after = pick(previewContents(next, declared, namespaceOf(service.key)));
  return isEqual(before, after) ? undefined : { before, after };
}
