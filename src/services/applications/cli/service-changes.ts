/**
 * Finds the slips in a manifest that would stop a deployed service, or cut it off from another one,
 * without failing its rollout.
 */

import { unlessForbidden } from '../../../cli/api/unless-forbidden.ts';
import type { Preparation } from '../../../cli/manifest/prepare-applications.ts';
import { confirmChange } from '../../../cli/manifest/questions.ts';
import { fullName, namespaceOf } from '../../../core/base/namespaces.ts';
import type { Resource } from '../../../core/kinds/kind.ts';
import { resolveNames } from '../../../core/kinds/resolve-names.ts';
import { isForEachPlace, replicasOf } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { ApplicationSpec } from '../core/schema.ts';
import { servicesOf } from './listed-members.ts';

type Context = Omit<Preparation, 'current'>;

export interface RedeclaredService {
  /** The full name. */
  readonly name: string;
  readonly before: ServiceSpec;
  readonly after: ServiceSpec;
  readonly isMember: boolean;
}

/**
 * Asks the user about each such slip in `resources`, and throws unless all are wanted. Resolves
 * with the deployed services that the resources declare again.
 */
export async function confirmServiceChanges(
  context: Context,
  resources: readonly Resource[],
): Promise<RedeclaredService[]> {
  const applied = resources.flatMap(listDeclaredServices);
  if (applied.length === 0) return [];
  const deployed = await unlessForbidden(context.client.services(), []);
  const own = deployed.filter(({ isDeleted, owner }) => owner === 'user' && !isDeleted);
  const specs = new Map(own.map(({ name, spec }) => [name, spec]));
  const changes = applied.flatMap((one) => {
    const before = specs.get(one.name);
    return before ? { ...one, before } : [];
  });
  await confirmLostPlaces(context, changes);
  await confirmUnknownUses(
    context,
    changes,
    new Set([...deployed, ...applied].map(({ name }) => name)),
  );
  return changes;
}

/** Omits the services of a per-site project, which only the orchestrator knows. */
function listDeclaredServices(written: Resource): Omit<RedeclaredService, 'before'>[] {
  if (written.kind !== 'Service' && written.kind !== 'Application') return [];
  const namespace = namespaceOf(written.metadata.name);
  const isMember = written.kind === 'Application';
  const resolved = isMember ? resolveNames(written, namespace) : null;
  // The API reports the errors. The cast is safe, because the resource is an application.
  const members = resolved?.ok ? (resolved.value.spec as ApplicationSpec).resources : [written];
  return servicesOf(members).map(({ name, spec }) => ({
    name: fullName(name, namespace),
    after: spec,
    isMember,
  }));
}

/** A missing `replicas` means 1, and the clients at all sites would then share that instance. */
async function confirmLostPlaces(context: Context, changes: readonly RedeclaredService[]) {
  const lost = changes.filter(
    ({ after, before }) => isForEachPlace(before) && replicasOf(after) > 0,
  );
  const [first] = lost;
  if (!first) return;
  const facts = lost.map(
    ({ after, before, name }) =>
      `${name} runs ${before.replicas}, and would stop everywhere except for ${after.replicas} in total.`,
  );
  const hint = `To keep it running, set replicas: ${first.before.replicas}. To continue, add --yes.`;
  await confirmChange(context, first.name, facts, hint);
}

/** Only the root can tell, because in a cluster the name may refer to a service further up. */
async function confirmUnknownUses(
  context: Context,
  changes: readonly RedeclaredService[],
  known: ReadonlySet<string>,
) {
  const unknown = changes.flatMap(({ after, before, name }) => {
    const namespace = namespaceOf(name);
    const usesOf = ({ uses }: ServiceSpec) => uses.map((one) => fullName(one.service, namespace));
    const [old, next] = [usesOf(before), usesOf(after)];
    // A service that is only added breaks nothing, and may be applied next.
    if (old.every((used) => next.includes(used) || !known.has(used))) return [];
    // The orchestrator checks the services of other namespaces, which the user may not see.
    return next
      .filter((used) => namespaceOf(used) === namespace && !known.has(used) && !old.includes(used))
      .map((used) => ({
        name,
        fact: `${name} would use the service ${used}, which does not exist.`,
      }));
  });
  const [first] = unknown;
  if (!first || (await context.client.status()).parent !== null) return;
  const facts = unknown.map(({ fact }) => fact);
  await confirmChange(
    context,
    first.name,
    facts,
    'Check the name in uses. To continue, add --yes.',
  );
}
