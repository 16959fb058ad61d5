/**
 * Checks what a spec may use from other namespaces (namespaces/owner-shares), and which ports those
 * namespaces have published.
 */

import { namespaceOf, namespaceOfKey, relativeKey } from '../../base/namespaces.ts';
import { foreignReferences } from '../../kinds/references.ts';
import { matchesPattern } from '../../model/object.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import { mayUse } from '../../model/spec/sharing.ts';
import { storedObjects } from '../state/queries.ts';
import type { ServiceRecord } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';

/** Whether the service's current spec allows the namespace `user` to use it. */
export function isSharedWith({ generation, service, specs }: ServiceRecord, user: string): boolean {
  return mayUse(user, namespaceOf(service), specs.get(generation));
}

/**
 * Describes the services and objects of other namespaces that the spec refers to but may not use.
 * The message is the same if they do not exist, so that it reveals nothing about other teams.
 */
export function findUnshared(
  state: OrchestratorState,
  kind: string,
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
    const isShared = storedObjects(state).some(
      (one) => matchesPattern(name, one.key) && mayUse(user, namespaceOfKey(name), one),
    );
    return isShared ? [] : `object ${relativeKey(name, user)} that is shared with ${user}`;
  });
}

type Publication = ServiceSpec['publish'][number];

/**
 * Finds the first port or host that a service of another namespace already publishes at the same
 * place. Without this check, one team could capture the users of another.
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
    // Check all stored versions, because a rollback restores the ports of an earlier one.
    .flatMap(({ specs }) => [...specs.values()].flatMap((spec) => spec.publish));
  const taken = publish.find((one) => others.some((other) => collide(one, other)));
  return taken && (taken.host === undefined ? `port ${taken.port}` : `${taken.host}:${taken.port}`);
}
