/** The members of an application in its history. */

import { isEqual } from '../../../core/base/equal.ts';
import { splitServiceKey } from '../../../core/base/parent-key.ts';
import type { SealedSecretSpec } from '../../../core/kinds/secret/schema.ts';
import { scopeOfSecret } from '../../../core/kinds/secret/seal.ts';
import type { MemberRequest } from '../../../core/model/application-requests.ts';
import type { Labels } from '../../../core/model/labels.ts';
import { readSpec, writeSpec } from '../../../core/model/spec/stored-spec.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { HistoryEntry, StoredMember } from '../../../releases/core/history.ts';
import { entriesOf, forgetHistory, storeEntries } from '../../../releases/core/history.ts';

import { kindOfMember } from './member-requests.ts';

export const APPLICATION_KIND = 'Application';

/** Oldest first. `key` is a full name, or a `parentKey` at a site. */
export function historyOf(state: OrchestratorState, key: string): readonly HistoryEntry[] {
  return entriesOf(state, `application/${key}`);
}

interface HistoryChange {
  readonly key: string;
  readonly versions: readonly HistoryEntry[];
  /** Defaults to the current labels. */
  readonly labels?: Labels;
  readonly atMs: number;
}

/** Replaces the entries of the history, and creates the application if it is new. */
export function storeHistory(
  state: OrchestratorState,
  { atMs, key, labels, versions }: HistoryChange,
  changes: Changes,
): void {
  const present = state.resource(APPLICATION_KIND, key);
  const times = { createdAtMs: present?.createdAtMs ?? atMs, updatedAtMs: atMs };
  const own = labels ?? present?.labels ?? {};
  state.putResource({ kind: APPLICATION_KIND, name: key, labels: own, spec: null, ...times });
  storeEntries(state, `application/${key}`, versions);
  changes.changedResources.add(`${APPLICATION_KIND}/${key}`);
}

export function removeHistory(state: OrchestratorState, key: string, changes: Changes): void {
  state.removeResource(APPLICATION_KIND, key);
  forgetHistory(state, `application/${key}`);
  changes.changedResources.add(`${APPLICATION_KIND}/${key}`);
}

export function writeMember(member: MemberRequest): StoredMember {
  const { labels, name } = member;
  const kind = kindOfMember(member);
  return member.type === 'applyService'
    ? { kind, name, labels, spec: writeSpec(member.spec) }
    : { kind, name, labels, spec: member.spec, folderBytes: member.folderBytes };
}

const knownMembers = new WeakMap<readonly StoredMember[], readonly MemberRequest[]>();

/** The members of a version. The result is cached, because every view needs it. */
export function readMembers(version: HistoryEntry | undefined): readonly MemberRequest[] {
  if (!version) return [];
  const members =
    knownMembers.get(version.members) ??
    version.members.map(({ kind, ...member }): MemberRequest => {
      const { labels, name, spec } = member;
      return kind === 'Service'
        ? { type: 'applyService', name, labels, spec: readSpec(spec) }
        : { type: 'applyResource', kind, ...member };
    });
  knownMembers.set(version.members, members);
  return members;
}

type ComparedResource = Pick<StoredMember, 'kind' | 'labels' | 'name' | 'spec'>;

/** Compares secrets by digest and scope, because sealing gives a new ciphertext each time. */
export function isSameResource(one: ComparedResource, other: ComparedResource | undefined) {
  const contentsOf = ({ kind, labels, name, spec }: ComparedResource) => [
    [kind, name, labels],
    kind === 'Secret'
      ? { digest: (spec as SealedSecretSpec).digest, ...scopeOfSecret(spec as SealedSecretSpec) }
      : spec,
  ];
  return other !== undefined && isEqual(contentsOf(one), contentsOf(other));
}

type VersionContents = Pick<HistoryEntry, 'isSpread' | 'members' | 'project'>;

export function hasSameMembers(one: VersionContents, other: VersionContents): boolean {
  // The services of a per-site project follow from its source and the current values.
  const isSame = (member: StoredMember, at: number) =>
    (one.project && member.kind === 'Service') || isSameResource(member, other.members[at]);
  return (
    one.isSpread === other.isSpread &&
    one.project?.digest === other.project?.digest &&
    one.members.length === other.members.length &&
    one.members.every(isSame)
  );
}

/** The keys of the applications with this full name, from this level and those above it. */
export function findApplicationKeys(state: OrchestratorState, name: string): string[] {
  return state
    .resourcesOf(APPLICATION_KIND)
    .flatMap((record) => (splitServiceKey(record.name).name === name ? record.name : []));
}
