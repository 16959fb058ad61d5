/** Makes the state match the members of an application that `checkMembers` has accepted. */

import { must } from '../../../core/base/assert.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { usersOf } from '../../../core/kinds/config/rules.ts';
import { CONTENT_KINDS } from '../../../core/kinds/references.ts';
import { RULES } from '../../../core/kinds/rules.ts';
import type { MemberRequest } from '../../../core/model/application-requests.ts';
import type { ResourceRequest, ServiceRequest } from '../../../core/model/requests.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { resourcesUsedBy, withContents } from '../../reconcile/core/contents.ts';
import { replicasAfter, storeService } from '../../reconcile/core/service-requests.ts';
import { changeService, findOwnService } from '../../reconcile/core/services.ts';
import { currentVersion } from '../../rollouts/core/versions.ts';
import { findUnlisted } from './check-members.ts';
import { idOfMember, isResourceMember, isServiceMember } from './member-requests.ts';
import { absentSpecOf, currentSpecOf, inheritStop, isRemoved } from './members.ts';
import { isSameResource } from './records.ts';
import { hasWorked } from './trials.ts';

/** One log entry's change to the members of an application. Call `storeContents` first. */
export class ApplicationUpdate {
  /** The ids of the members that were added, changed or removed. */
  readonly changed = new Set<string>();
  readonly #state: OrchestratorState;
  readonly #name: string;
  readonly #members: readonly MemberRequest[];
  readonly #atMs: number;
  readonly #changes: Changes;

  constructor(
    state: OrchestratorState,
    { members, name }: { readonly name: string; readonly members: readonly MemberRequest[] },
    atMs: number,
    changes: Changes,
  ) {
    this.#state = state;
    this.#name = name;
    this.#members = members;
    this.#atMs = atMs;
    this.#changes = changes;
  }

  /**
   * Stores the configs, secrets and artifacts. Their own rules would update the members at once,
   * and give a service a second version if its spec changes too.
   */
  storeContents(): void {
    for (const member of this.#members.filter(isResourceMember))
      if (CONTENT_KINDS.includes(member.kind)) this.#storeResource(member);
    for (const id of this.changed)
      for (const user of usersOf(this.#state, id))
        if (user.application !== this.#name) this.#refresh(user);
  }

  /**
   * Stores the services and tasks, and removes the unlisted members. The services in `rolledBack`
   * have their earlier specs already, with the values that each site had then.
   */
  storePrograms(rolledBack: readonly ServiceRecord[] = []): void {
    const state = this.#state;
    const unlisted = findUnlisted(state, this.#name, this.#members).filter(isResourceMember);
    const before = state.servicesOfApplication(this.#name);
    const isUpdate = before.some(hasWorked);
    const services = this.#members.filter(isServiceMember);
    for (const member of services) {
      const service = rolledBack.find(({ key }) => key === member.name);
      if (service) {
        service.labels = member.labels;
        if (![member.spec, currentSpecOf(service)].some(isForEachPlace))
          service.replicas = replicasAfter(service, member.spec);
      } else this.#storeService(member, isUpdate);
    }
    for (const service of before)
      if (!services.some(({ name }) => name === service.key)) this.#removeService(service);
    for (const member of unlisted) this.#removeResource(member);
    this.#storeTasks();
  }

  #storeResource(member: ResourceRequest): void {
    const { folderBytes, kind, labels, name, spec } = member;
    const present = this.#state.resource(kind, name);
    if (isSameResource(member, present)) return;
    const times = { createdAtMs: present?.createdAtMs ?? this.#atMs, updatedAtMs: this.#atMs };
    this.#state.putResource({ kind, name, labels, spec, folderBytes, ...times });
    this.#announce(member, present ? 'changed' : 'created');
  }

  #removeResource(member: ResourceRequest): void {
    const { kind, name } = member;
    if (CONTENT_KINDS.includes(kind)) {
      this.#state.removeResource(kind, name);
      this.#announce(member, 'is gone');
    } else RULES.get(kind)?.delete(this.#state, name, this.#atMs, this.#changes);
    this.changed.add(idOfMember(member));
  }

  #announce(member: ResourceRequest, message: string): void {
    this.changed.add(idOfMember(member));
    this.#changes.changedResources.add(idOfMember(member));
    this.#changes.event(`${member.kind.toLowerCase()}/${member.name}`, message);
  }

  /** A task may form a cycle with the old version of another, so refused ones get another turn. */
  #storeTasks(): void {
    let pending = this.#members
      .filter(isResourceMember)
      .filter((one) => !CONTENT_KINDS.includes(one.kind));
    for (let turns = pending.length; turns > 0; turns -= 1)
      pending = pending.filter((member) => {
        const rules = must(RULES.get(member.kind), `the rules of ${member.kind}`);
        const result = rules.apply(this.#state, member, this.#atMs, this.#changes);
        if (result.ok && result.value.effect !== 'unchanged') this.changed.add(idOfMember(member));
        return !result.ok;
      });
  }

  #storeService(member: ServiceRequest, isUpdate: boolean): void {
    const state = this.#state;
    const { name, spec } = member;
    // A service that joins a running application starts from a version that a failure can restore.
    if (isUpdate && !findOwnService(state, name)) {
      const absent = absentSpecOf(withContents(state, spec, namespaceOf(name)));
      storeService(state, { ...member, spec: absent }, this.#changes, this.#atMs);
      const added = must(state.services.get(name), name);
      must(currentVersion(added), 'a version').outcome = 'worked';
      inheritStop(state, added);
    }
    const result = storeService(state, member, this.#changes, this.#atMs);
    const service = must(state.services.get(name), name);
    if (result.ok && result.value.effect === 'unchanged') {
      const hasNewContents = resourcesUsedBy(spec).some((id) => this.changed.has(id));
      if (!hasNewContents || !service.declared) return;
      this.#refresh(service);
      service.sameReleaseSince = undefined; // these contents are part of the release
    }
    this.changed.add(idOfMember(member));
  }

  #refresh(service: ServiceRecord): void {
    const declared = must(service.declared, 'a declaration');
    changeService(this.#state, service, declared, this.#atMs, this.#changes);
  }

  /** The service is deleted once no site runs it any more. Until then, a rollback restores it. */
  #removeService(service: ServiceRecord): void {
    if (isRemoved(service)) return;
    const absent = absentSpecOf(currentSpecOf(service));
    changeService(this.#state, service, absent, this.#atMs, this.#changes);
    this.changed.add(`Service/${service.key}`);
  }
}
