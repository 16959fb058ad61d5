/** Finds services that would stop because a flag of an earlier `apply` is missing. */
import type { Manifest } from '../../../cli/manifest/parse-manifests.ts';
import type { Preparation } from '../../../cli/manifest/prepare-applications.ts';
import { confirmChange } from '../../../cli/manifest/questions.ts';
import { shortName } from '../../../core/base/namespaces.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { ApplicationSpec } from '../core/schema.ts';

/** Asks the user, and throws unless the services are meant to stop. */
export async function confirmStops(preparation: Preparation, manifest: Manifest): Promise<void> {
  const { current } = preparation;
  if (!current) return;
  const { name } = manifest.resource.metadata;
  const { resources, source } = manifest.resource.spec as ApplicationSpec; // it is an application
  const isPerSite = resources.some(({ spec }) => (spec as ServiceSpec).replicas === 'per-site');
  // A view shows the source of a per-site project as null.
  if (current.spec.source === null && !source && !isPerSite)
    await confirmChange(
      preparation,
      name,
      [`${name} runs per site, and would stop at all sites but one.`],
      'To keep it running, add --per-site. To run it only once, add --yes.',
    );
  const removed = current.services.flatMap((one) =>
    !one.isRemoved && manifest.inactiveServices?.includes(shortName(one.name))
      ? `${one.name} would be removed, because its profile is not active.`
      : [],
  );
  if (removed.length > 0)
    await confirmChange(
      preparation,
      name,
      removed,
      'To keep a service, add --profile. To remove it, add --yes.',
    );
}
