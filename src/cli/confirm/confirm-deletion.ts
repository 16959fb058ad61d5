/** Asks before a command erases data or stops sites. */
import { listNames } from '../../core/base/list-names.ts';
import { HOST_FOLDERS } from '../../core/model/spec/volume.ts';
import { unlessForbidden } from '../api/unless-forbidden.ts';
import type { HookContext } from '../feature.ts';
import type { Reference } from '../kinds.ts';
import { canAsk, confirmFacts } from '../manifest/questions.ts';
import { shownVolume } from '../namespaces.ts';

/** Throws unless the user agrees. A script needs `--yes` only for effects that it has not named. */
export async function confirmDeletion(
  context: HookContext,
  references: readonly Reference[],
  flags: { readonly on?: string; readonly yes?: boolean },
): Promise<void> {
  const namesOf = (kind: string) =>
    references.flatMap((one) => (one.kind === kind ? one.name : []));
  await confirmStopsAtAllSites(context, references, flags);
  const facts = await describeErasures(context, namesOf('volume'), flags.on);
  if (facts.length > 0) await confirmFacts(context.shell, facts, flags);
}

/** Asks a user at a terminal before a per-site service stops everywhere. */
export async function confirmStopsAtAllSites(
  { client, shell }: Pick<HookContext, 'client' | 'shell'>,
  references: readonly Reference[],
  flags: { readonly yes?: boolean },
): Promise<void> {
  if (!canAsk(shell) || client.transport.cluster.length > 0) return;
  const isNamed = (kind: string, name?: string) =>
    references.some((one) => one.kind === kind && one.name === name);
  const stopped = (await unlessForbidden(client.services(), []))
    .filter(
      ({ application, name }) => isNamed('service', name) || isNamed('application', application),
    )
    .flatMap(({ name, spec }) => (spec.replicas === 'per-site' ? name : []));
  if (stopped.length > 0)
    await confirmFacts(shell, [`This stops ${listNames(stopped)} at every site.`], flags);
}

async function describeErasures(
  { client, shell }: HookContext,
  names: readonly string[],
  on: string | undefined,
): Promise<string[]> {
  // Deleting the record of a service's host folders leaves their files alone.
  const erased = names.filter((name) => !name.endsWith(`/${HOST_FOLDERS}`));
  const volumes = erased.length > 0 ? await unlessForbidden(client.volumes(), []) : [];
  return erased.flatMap((name) => {
    const copies = volumes.filter((one) => one.name === name && one.child === (on ?? one.child));
    // A copy in use is skipped, but all of them may be about to be released.
    const unused = copies.filter(({ instance }) => instance === null);
    const places = new Set((unused.length > 0 ? unused : copies).map(({ child }) => child));
    if (places.size < (canAsk(shell) ? 1 : 2)) return [];
    return `This erases ${shownVolume(name, volumes, client.transport.namespace)} on ${listNames([...places])}, and cannot be undone.`;
  });
}
