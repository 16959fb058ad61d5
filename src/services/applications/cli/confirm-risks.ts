/** Asks the user about the changes that put data at risk. */

import { unlessForbidden } from '../../../cli/api/unless-forbidden.ts';
import type { Preparation } from '../../../cli/manifest/prepare-applications.ts';
import { canAsk, confirmChange } from '../../../cli/manifest/questions.ts';
import { namespaceOf, shortName } from '../../../core/base/namespaces.ts';
import { applicationKind } from '../core/kind.ts';
import type { ApplicationView } from '../core/view-schema.ts';
import { readApplication } from './application-client.ts';
import {
  type DataRisk,
  findDataRisks,
  findKeptVolumeRisks,
  membersOfService,
  type NamedMembers,
  namesOfUsed,
} from './data-risks.ts';
import { type ListedMember, servicesOf } from './listed-members.ts';
import type { RedeclaredService } from './service-changes.ts';

type Context = Omit<Preparation, 'current'>;

/** Throws unless the user accepts each risk of an application's next version. */
export async function confirmApplicationRisks(
  preparation: Preparation,
  next: NamedMembers | null,
): Promise<void> {
  if (!next) return; // the manifest is invalid, which the API reports
  const { client, current, shell } = preparation;
  const used = await listUsedVolumes(client);
  const previous = current ?? (await findFormerName(preparation, next.name, next.resources, used));
  if (!previous) return confirmRisks(preparation, next.name, findKeptVolumeRisks(next, used));
  const { source, resources } = previous.spec;
  const before = { name: previous.name, resources, isPerSiteProject: source === null };
  const risks = findDataRisks(before, next, used, { includesHostPaths: canAsk(shell) });
  await confirmRisks(preparation, next.name, risks);
}

/** Like `confirmApplicationRisks`, for services that belong to no application. */
export async function confirmServiceRisks(
  context: Context,
  changes: readonly RedeclaredService[],
): Promise<void> {
  const used = await listUsedVolumes(context.client);
  const options = { includesHostPaths: canAsk(context.shell) };
  for (const { name, before, after } of changes) {
    const [previous, next] = [membersOfService(name, before), membersOfService(name, after)];
    await confirmRisks(context, name, findDataRisks(previous, next, used, options));
  }
}

async function confirmRisks(context: Context, name: string, risks: readonly DataRisk[]) {
  for (const { facts, remedy } of risks)
    await confirmChange(context, name, facts, `${remedy} Otherwise, add --yes.`);
}

async function listUsedVolumes(client: Context['client']): Promise<ReadonlySet<string>> {
  return namesOfUsed(await unlessForbidden(client.volumes(), []));
}

/**
 * Finds an application with shared volumes and the same services, because renaming the folder of a
 * Compose project renames the application. In a script, `--project-name` is deliberate.
 */
async function findFormerName(
  { client, flags, shell }: Preparation,
  name: string,
  members: readonly ListedMember[],
  used: ReadonlySet<string>,
): Promise<ApplicationView | null> {
  const owners = new Set([...used].map((volume) => volume.split('/')[0]));
  if ((flags.projectName !== undefined && !canAsk(shell)) || owners.size === 0) return null;
  const outlineOf = (application: string, services: readonly { readonly name: string }[]) =>
    services
      .map((one) => shortName(one.name).slice(shortName(application).length))
      .sort()
      .join();
  const outline = outlineOf(name, servicesOf(members));
  // The cast is safe: these are the views of applications.
  const all = (await client.resources(applicationKind, true)) as readonly ApplicationView[];
  const former = all.find(
    (one) =>
      owners.has(one.name) &&
      namespaceOf(one.name) === namespaceOf(name) &&
      outlineOf(one.name, one.services) === outline,
  );
  return former ? readApplication(client, former.name) : null;
}
