/** Finds the per-site projects that would stop because a Site loses a label or is deleted. */

import { unlessForbidden } from '../../../cli/api/unless-forbidden.ts';
import type { Preparation } from '../../../cli/manifest/prepare-applications.ts';
import { confirmChange } from '../../../cli/manifest/questions.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { formatLabels, type Resource } from '../../../core/kinds/kind.ts';
import type { Labels } from '../../../core/model/labels.ts';
import { applicationKind } from '../../applications/core/kind.ts';
import type { ApplicationSpec } from '../../applications/core/schema.ts';
import type { ApplicationView } from '../../applications/core/view-schema.ts';
import { siteKind } from '../core/kind.ts';
import type { SiteView } from '../core/schema.ts';

/**
 * Asks the user, and throws unless the projects are meant to stop. `changed` has the new labels of
 * Sites by their paths, and `applied` has all resources of the same command.
 */
export async function confirmLostLabels(
  context: Omit<Preparation, 'current'>,
  changed: ReadonlyMap<string, Labels>,
  applied: readonly Resource[] = [],
): Promise<void> {
  const { client } = context;
  // The casts are safe, because views and manifests were parsed with the schemas of their kinds.
  const all = (await unlessForbidden(
    client.resources(applicationKind, true),
    [],
  )) as readonly ApplicationView[];
  const projects = all.filter(({ siteLabels = {} }) => Object.keys(siteLabels).length > 0);
  if (projects.length === 0) return;
  const sites = (await unlessForbidden(
    client.resources(siteKind, true),
    [],
  )) as readonly SiteView[];
  for (const { name, siteLabels = {} } of projects) {
    const next = applied.find(
      ({ kind, metadata }) => kind === applicationKind.kind && metadata.name === name,
    );
    const wanted = (next?.spec as ApplicationSpec | undefined)?.source?.labels ?? siteLabels;
    const lost = sites.flatMap((site) => {
      const labels = changed.get(site.name);
      const isRunning = site.state !== 'never-connected' && hasAll(site.labels, siteLabels);
      return labels && isRunning && !hasAll(labels, wanted) ? site.name : [];
    });
    if (lost.length === 0) continue;
    const fact = `${name} would stop at ${listNames(lost)}, because it runs only at Sites with ${formatLabels(wanted)}.`;
    await confirmChange(context, name, [fact], 'To stop it there, add --yes. Its volumes stay.');
  }
}

function hasAll(labels: Labels, wanted: Labels): boolean {
  return Object.entries(wanted).every(([key, value]) => labels[key] === value);
}
