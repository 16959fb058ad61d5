/** What a spec may use of other namespaces (NS4), and which ports these have published. */
import { namespaceOf, namespaceOfKey, relativeKey } from '../../base/namespaces.ts';
import { foreignReferences } from '../../kinds/references.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import { mayUse } from '../../model/spec/sharing.ts';
import type { ServiceRecord } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';

/** `user`: a namespace. */
export function isSharedWith({ generation, service, specs }: ServiceRecord, user: string): boolean {
  return mayUse(user, namespaceOf(service), specs.get(generation));
}

/**
 * The services and objects of other namespaces that the spec names and may not use, for a person to
 * read. The text is the same if they do not exist, so that it tells nothing about other teams.
 */
export function findUnshared(
  state: OrchestratorState,
  kind: 'Service' | 'Task',
  spec: unknown,
  user: string,
): string[] {
  return foreignReferences(kind, spec, user).flatMap(({ name, named }) => {
    if (named === 'service') {
      const service = state.services.get(name);
      return service && isSharedWith(service, user)
        ? []
        : `service ${name} with sharedWith: [${user}]`;
    }
    if (named !== 'object') return [];
    const isShared = state.objects
      .matching(name)
      .some((one) => mayUse(user, namespaceOfKey(name), one));
    return isShared ? [] : `object ${relativeKey(name, user)} that is shared with ${user}`;
  });
}

type Publication = ServiceSpec['publish'][number];

/**
 * The first port or host that a service of another namespace publishes at the same place. Otherwise
 * one team could get the users of another one.
 */
export function findTakenPort(
  state: OrchestratorState,
  { publish }: ServiceSpec,
  namespace: string,
): string | undefined {
  if (publish.length === 0) return undefined;
  const placesOf = ({ at }: Publication) => (at.length === 0 ? [state.name] : at);
  const collide = (one: Publication, other: Publication) =>
    one.port === other.port &&
    (one.host === undefined || other.host === undefined || one.host === other.host) &&
    placesOf(one).some((place) => placesOf(other).includes(place));
  const others = [...state.services.values()]
    .filter(
      ({ deleting, key, owner }) => owner === 'user' && !deleting && namespaceOf(key) !== namespace,
    )
    // A rollback brings the ports of an earlier version back.
    .flatMap(({ specs }) => [...specs.values()].flatMap((spec) => spec.publish));
  const taken = publish.find((one) => others.some((other) => collide(one, other)));
  return taken && (taken.host === undefined ? `port ${taken.port}` : `${taken.host}:${taken.port}`);
}
