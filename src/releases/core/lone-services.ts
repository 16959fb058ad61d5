/**
 * The releases of a service outside an application. Its configs and artifacts are resources of their
 * own, which a rollback must leave alone, so a release keeps what they have put into the spec.
 */
import { must } from '../../core/base/assert.ts';
import { namespaceOf } from '../../core/base/namespaces.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { readSpec, writeSpec } from '../../core/model/spec/stored-spec.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { withContents } from '../../services/reconcile/core/contents.ts';
import type { HistoryEntry, StoredMember } from './history.ts';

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

export function releasedContentsOf({ members }: HistoryEntry): ReleasedContents | undefined {
  // The cast is safe, because only `listLoneMembers` writes this kind.
  return members.find(({ kind }) => kind === CONTENTS_KIND)?.spec as ReleasedContents | undefined;
}

export interface RenderedRelease {
  readonly spec: ServiceSpec;
  readonly declared: ServiceSpec | undefined;
}

/** The spec of an earlier release, with the values and secrets that are declared today. */
export function renderLoneRelease(state: OrchestratorState, entry: HistoryEntry): RenderedRelease {
  const { name, spec: stored } = must(entry.members[0], 'the service of a release');
  const declared = readSpec(stored);
  const contents = releasedContentsOf(entry);
  if (!contents) {
    const spec = withContents(state, declared, namespaceOf(name));
    return { spec, declared: spec === declared ? undefined : declared };
  }
  const { blobs, configVariables = [], env, files } = contents;
  const spec = withContents(state, { ...declared, configs: [], env, files }, namespaceOf(name));
  const siteTable = spec.siteTable && { siteTable: { ...spec.siteTable, configVariables } };
  return { spec: { ...spec, blobs, ...siteTable }, declared };
}
