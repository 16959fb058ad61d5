/**
 * Finds the versions that a change of a config, a secret or an artifact can reach (ADR 0018).
 *
 *  - host-access/live-versions: Contents from a sender who lacks the host access of a version never
 *    reach that version through a pin, a held wave or an automatic rollback. The ADR lists the
 *    exceptions, such as an administrator's pin.
 */

import type { HistoryEntry } from '../../../releases/core/history.ts';
import {
  describeMember,
  idOfMember,
  isResourceMember,
  kindOfMember,
} from '../../../services/applications/core/member-requests.ts';
import {
  APPLICATION_KIND,
  historyOf,
  isSameResource,
  readMembers,
} from '../../../services/applications/core/records.ts';
import { resourcesUsedBy, type UserOfContents } from '../../../services/reconcile/core/contents.ts';
import { specOf, versionOf } from '../../../services/rollouts/core/versions.ts';
import { isUnfinished } from '../../../services/waves/core/follow-versions.ts';
import { previousGenerationOf } from '../../../services/waves/core/orders.ts';
import {
  fallbackGenerations,
  pinnedGenerations,
  rolloutOf,
  servicesOfRollout,
} from '../../../services/waves/core/records.ts';
import type { HostUser } from '../../access/host-access.ts';
import { scopeOfName } from '../../access/scopes.ts';
import { CONTENT_KINDS } from '../../kinds/references.ts';
import type { MemberRequest } from '../../model/application-requests.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import { declaredPrograms } from '../state/queries.ts';
import type { ServiceRecord } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';
import { ofSpec, refuseUsers } from './host-users.ts';

/**
 * The live programs that use one of `resources`, such as `Secret/key`. The members of the
 * application `except` are left out.
 */
export function findReaders(
  state: OrchestratorState,
  resources: ReadonlySet<string>,
  except = '',
): HostUser[] {
  const services = [...state.services.values()]
    .filter(({ application }) => application !== except)
    .flatMap((service) =>
      findLiveSpecs(state, service, resources)
        .toReversed()
        .map(([generation, spec]) => {
          const user = ofSpec(service.key, spec);
          return generation === service.generation ? user : asEarlier(user);
        }),
    );
  const members = readMembers(historyOf(state, except).at(-1)).map(describeMember);
  const programs = declaredPrograms(state)
    .filter((program) => program.resources.some((one) => resources.has(one)))
    .map(({ access, name, singular, spec }) => ({
      subject: `${singular} ${name}`,
      scope: scopeOfName(name),
      access,
      specs: [spec],
    }));
  return [...services, ...programs.filter(({ subject }) => !members.includes(subject))];
}

export function asEarlier(user: HostUser): HostUser {
  const subject = `an earlier version of ${user.subject}, to which a pin or a failure can return,`;
  return { ...user, subject, isNew: false };
}

/**
 * Whether restoring the members of `target` would change the contents of a program that the
 * rollback does not replace, and that has more access than its namespace allows. A failure has no
 * sender who could permit that.
 */
export function reachesPrivilegedReader(
  state: OrchestratorState,
  application: string,
  target: HistoryEntry,
  members: readonly MemberRequest[],
): boolean {
  const changed = members
    .filter(isResourceMember)
    .filter((one) => !isSameResource(one, state.resource(one.kind, one.name)));
  const resources = new Set(changed.map(idOfMember));
  const pinned = state.servicesOfApplication(application).flatMap((service) => {
    const pins = new Set(pinnedGenerations(state, service));
    // The contents were checked against earlier pins, unless an administrator pinned later.
    const restored = target.generations[service.key] ?? 0;
    return findLiveSpecs(state, service, resources)
      .filter(([generation]) => pins.has(generation) && generation > restored)
      .map(([, spec]) => ofSpec(service.key, spec));
  });
  const readers = [...findReaders(state, resources, application), ...pinned];
  return refuseUsers(state, '', () => false, readers) !== null;
}

/** The service's live specs that use one of `resources`, by generation. */
function findLiveSpecs(
  state: OrchestratorState,
  service: ServiceRecord,
  resources: ReadonlySet<string>,
): [number, ServiceSpec][] {
  if (service.owner !== 'user' || service.deleting) return [];
  const readers = [...service.specs].filter(([generation, { sealed, siteTable }]) => {
    const { declared } =
      (generation === service.generation ? service : versionOf(service, generation)) ?? {};
    // A version can lose its declaration, and still gets the secrets that its spec names.
    const secrets = (siteTable?.uses ?? sealed?.used ?? []).map(({ name }) => `Secret/${name}`);
    return [...secrets, ...(declared ? resourcesUsedBy(declared) : [])].some((one) =>
      resources.has(one),
    );
  });
  if (readers.length === 0) return [];
  const oldest = findOldestFallback(state, service);
  const inUse = new Set([
    ...pinnedGenerations(state, service),
    ...fallbackGenerations(state, service),
  ]);
  for (const { generation, leaving } of state.instancesOf(service.key))
    if (leaving !== 'deleting') inUse.add(generation);
  return readers.filter(([generation]) => generation >= oldest || inUse.has(generation));
}

/** The oldest generation to which a failure or a held site can return. */
function findOldestFallback(state: OrchestratorState, service: ServiceRecord): number {
  const { firstGeneration = 0, versions } = service;
  const worked = versions?.findLast(({ outcome }) => outcome === 'worked')?.generation ?? 0;
  const rollout = rolloutOf(state, service);
  const mayHold = rollout && isUnfinished(rollout, servicesOfRollout(state, rollout));
  const held = mayHold ? previousGenerationOf(state, service) : worked;
  return Math.max(firstGeneration, Math.min(worked, held));
}

/** The versions to which a failure of the service, or of its next version, can return. */
export function findFallbacks(service: ServiceRecord): HostUser[] {
  const versions = service.deleting ? [] : (service.versions ?? []);
  const worked = versions.findLastIndex(({ outcome }) => outcome === 'worked');
  return versions
    .slice(Math.max(worked, 0))
    .filter(({ outcome }) => outcome !== 'failed')
    .map((version) => asEarlier(ofSpec(service.key, specOf(service, version))));
}

/** The members that a failure of an application can restore, and that use one of `resources`. */
export function findRestorableMembers(
  state: OrchestratorState,
  resources: ReadonlySet<string>,
): MemberRequest[] {
  return state.resourcesOf(APPLICATION_KIND).flatMap(({ name }) => {
    const history = historyOf(state, name);
    const worked = history.findLastIndex(({ outcome }) => outcome === 'worked');
    return history
      .slice(Math.max(worked, 0))
      .filter(({ outcome }) => outcome !== 'failed')
      .flatMap(readMembers)
      .filter((member) => resourcesOfMember(member).some((one) => resources.has(one)));
  });
}

function resourcesOfMember(member: MemberRequest): string[] {
  if (CONTENT_KINDS.includes(kindOfMember(member))) return [];
  // The cast is safe, because all other members are services or tasks.
  return resourcesUsedBy(member.spec as ServiceSpec | UserOfContents);
}
