/** Completes applications with what depends on their deployed version, before they are sent. */

import { namespaceOf } from '../../core/base/namespaces.ts';
import { resolveNames } from '../../core/kinds/resolve-names.ts';
import { CodedError } from '../../core/model/errors.ts';
import { completeProject } from '../../features/cli.ts';
import { readApplication } from '../../services/applications/cli/application-client.ts';
import {
  confirmApplicationRisks,
  confirmServiceRisks,
} from '../../services/applications/cli/confirm-risks.ts';
import type { NamedMembers } from '../../services/applications/cli/data-risks.ts';
import { confirmStops } from '../../services/applications/cli/forgotten-flags.ts';
import { confirmServiceChanges } from '../../services/applications/cli/service-changes.ts';
import type { ApplicationSpec } from '../../services/applications/core/schema.ts';
import type { ApplicationView } from '../../services/applications/core/view-schema.ts';
import { confirmLostLabels } from '../../services/sites/cli/lost-labels.ts';
import type { HookContext } from '../feature.ts';
import { applyAll } from './apply-all.ts';
import type { Manifest } from './parse-manifests.ts';

export interface PreparationFlags {
  /** Nothing is built, and a question becomes a note. */
  readonly dryRun?: boolean;
  /** In a dry run, receives the reason why a real run would ask for confirmation. */
  readonly onUnconfirmed?: (application: string, reason: string) => void;
  readonly yes?: boolean;
  readonly projectName?: string;
  /** False with `--no-build`. */
  readonly build?: boolean;
  /** False with `--no-seed`. `always` skips the question, without confirming renames. */
  readonly seed?: boolean | 'always';
}

export interface Preparation extends HookContext {
  readonly flags: PreparationFlags;
  /** The deployed application, or null if there is none. */
  readonly current: ApplicationView | null;
}

/** Calls `send` with the completed manifests. */
export async function withPrepared<T>(
  context: HookContext,
  manifests: readonly Manifest[],
  flags: PreparationFlags,
  send: (prepared: readonly Manifest[]) => Promise<T>,
): Promise<T> {
  const resources = manifests.map(({ resource }) => resource);
  const sites = resources.filter(({ kind }) => kind === 'Site');
  const labels = new Map(sites.map(({ metadata }) => [metadata.name, metadata.labels]));
  if (labels.size > 0) await confirmLostLabels({ ...context, flags }, labels, resources);
  // A Compose file has neither of these slips, and `confirmStops` asks about its flags.
  const native = manifests.flatMap(({ localWork, resource }) => (localWork ? [] : resource));
  const changes = await confirmServiceChanges({ ...context, flags }, native);
  const standalone = changes.filter(({ isMember }) => !isMember);
  if (standalone.length > 0) await confirmServiceRisks({ ...context, flags }, standalone);
  const prepared: Manifest[] = [];
  const projects: { manifest: Manifest; preparation: Preparation }[] = [];
  for (const manifest of manifests) {
    if (!manifest.members) {
      prepared.push(manifest);
      continue;
    }
    const current = await readCurrent(context, manifest.resource.metadata.name);
    const preparation = { ...context, flags, current };
    await confirmStops(preparation, manifest);
    if (isPerSiteProject(manifest)) projects.push({ manifest, preparation });
    else await confirmApplicationRisks(preparation, readMembers(manifest));
    prepared.push(manifest.localWork ? await completeProject(preparation, manifest) : manifest);
  }
  const previews = projects.length > 0 ? await preview(context, prepared) : [];
  for (const { manifest, preparation } of projects) {
    const { name } = manifest.resource.metadata;
    const after = previews.find((one) => one.kind === 'Application' && one.name === name)?.after;
    // The cast is safe, because the result belongs to an application.
    const spec = after?.spec as ApplicationView['spec'] | undefined;
    // The members of an unchanged project differ only if another site has become the first.
    if (spec?.source === null) continue;
    const converted = spec && { name, resources: spec.resources };
    await confirmApplicationRisks(preparation, converted ?? readMembers(manifest));
  }
  return send(prepared);
}

function isPerSiteProject({ resource }: Manifest): boolean {
  return (resource.spec as ApplicationSpec).source !== undefined; // the manifest has members
}

/**
 * Only the orchestrator has the sites' values, so a dry run has to show the members of a per-site
 * project. A refusal is left for the real request to report.
 */
async function preview({ client }: HookContext, manifests: readonly Manifest[]) {
  try {
    return await applyAll(
      client,
      manifests.map(({ resource }) => resource),
      true,
    );
  } catch (error) {
    if (error instanceof CodedError && ['invalid_manifest', 'forbidden'].includes(error.code))
      return [];
    throw error;
  }
}

/** The members as far as this machine knows them. Null if they are invalid. */
function readMembers({ resource, survey }: Manifest): NamedMembers | null {
  const { name } = resource.metadata;
  const written = survey ? { ...resource, spec: { resources: survey } } : resource;
  const resolved = resolveNames(written, namespaceOf(name));
  return resolved.ok
    ? { name, resources: (resolved.value.spec as ApplicationSpec).resources }
    : null;
}

async function readCurrent({ client }: HookContext, name: string) {
  try {
    const view = await readApplication(client, name);
    // At a site, the name may lead to an application of the parent.
    return view.owner === 'user' ? view : null;
  } catch (error) {
    if (error instanceof CodedError && error.code === 'not_found') return null;
    throw error;
  }
}
