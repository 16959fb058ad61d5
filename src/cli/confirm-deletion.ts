/** Asks before `tendril delete` erases data or stops sites. */
import { listNames } from '../core/base/list-names.ts';
import { HOST_FOLDERS } from '../core/model/spec/volume.ts';
import { confirmLostLabels } from '../services/sites/cli/lost-labels.ts';
import { unlessForbidden } from './api/unless-forbidden.ts';
import type { HookContext } from './feature.ts';
import type { Reference } from './kinds.ts';
import { canAsk, confirmChange } from './manifest/questions.ts';

/** Throws unless the user agrees. A script needs `--yes` only for effects that it has not named. */
export async function confirmDeletion(
  context: HookContext,
  references: readonly Reference[],
  flags: { readonly yes?: boolean },
): Promise<void> {
  const namesOf = (kind: string) =>
    references.flatMap((one) => (one.kind === kind ? one.name : []));
  const sites = new Map(namesOf('site').map((name) => [name, {}]));
  if (sites.size > 0) await confirmLostLabels({ ...context, flags }, sites);
  const facts = [
    ...(await describeStops(context, namesOf('service'), namesOf('application'))),
    ...(await describeErasures(context, namesOf('volume'))),
  ];
  if (facts.length > 0)
    await confirmChange({ ...context, flags }, '', facts, 'To continue, add --yes.');
}

async function describeStops(
  { client, shell }: HookContext,
  services: readonly string[],
  applications: readonly string[],
): Promise<string[]> {
  if (!canAsk(shell) || services.length + applications.length === 0) return [];
  const stopped = (await unlessForbidden(client.services(), []))
    .filter(
      ({ application = '', name }) => services.includes(name) || applications.includes(application),
    )
    .flatMap(({ name, spec }) => (spec.replicas === 'per-site' ? name : []));
  return stopped.length > 0 ? [`This stops ${listNames(stopped)} at every site.`] : [];
}

async function describeErasures(
  { client, shell }: HookContext,
  names: readonly string[],
): Promise<string[]> {
  // Deleting the record of a service's host folders leaves their files alone.
  const erased = names.filter((name) => !name.endsWith(`/${HOST_FOLDERS}`));
  const volumes = erased.length > 0 ? await unlessForbidden(client.volumes(), []) : [];
  return erased.flatMap((name) => {
    const places = new Set(volumes.flatMap((one) => (one.name === name ? one.child : [])));
    if (places.size < (canAsk(shell) ? 1 : 2)) return [];
    return `This erases ${name} on ${listNames([...places])}, and cannot be undone.`;
  });
}
