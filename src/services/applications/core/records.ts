/** The stored history of an application. */

import { isEqual } from '../../../core/base/equal.ts';
import { splitServiceKey } from '../../../core/base/parent-key.ts';
import type { SealedSecretSpec } from '../../../core/kinds/secret/schema.ts';
import { scopeOfSecret } from '../../../core/kinds/secret/seal.ts';
import type {
  GitCommit,
  MemberRequest,
  StoredProject,
} from '../../../core/model/application-requests.ts';
import type { Labels } from '../../../core/model/labels.ts';
import { readSpec, writeSpec } from '../../../core/model/spec/stored-spec.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { applicationLimits } from './limits.ts';

import { kindOfMember } from './member-requests.ts';

export const APPLICATION_KIND = 'Application';

/** A member as plain JSON. The spec of a service is in its stored form. */
export interface StoredMember {
  readonly kind: string;
  readonly name: string;
  readonly labels: Labels;
  readonly spec: unknown;
  readonly folderBytes?: number | undefined;
}

export interface ApplicationVersion {
  readonly version: number;
  readonly createdAtMs: number;
  readonly author?: string | undefined;
  /** The commit that introduced these contents. A rollback has the commit that it restores. */
  readonly commit?: GitCommit | undefined;
  readonly cause: 'apply' | 'rollback' | 'failure';
  /** For a rollback: the version whose members this one has. */
  readonly sameAs?: number | undefined;
  /** `worked` means that the versions of all of its services have worked. */
  readonly outcome: 'open' | 'worked' | 'failed';
  readonly reason?: string | undefined;
  readonly isSpread: boolean;
  /** Empty at a site, which receives only the services. */
  readonly members: readonly StoredMember[];
  /** Set for a per-site project. The patches of the current version follow the sites' values. */
  readonly project?: StoredProject | undefined;
  /** The generation of each service when this version was created, by its key. */
  readonly generations: Readonly<Record<string, number>>;
}

/** The latest versions, oldest first. `key` is a full name, or a `parentKey` at a site. */
export function historyOf(state: OrchestratorState, key: string): readonly ApplicationVersion[] {
  // The cast is safe, because only `storeHistory` writes these records.
  return (state.resource(APPLICATION_KIND, key)?.spec ?? []) as readonly ApplicationVersion[];
}

interface HistoryChange {
  readonly key: string;
  readonly versions: readonly ApplicationVersion[];
  /** Defaults to the current labels. */
  readonly labels?: Labels;
  readonly atMs: number;
}

/** Stores the history without its oldest versions. The last one that worked always stays. */
export function storeHistory(
  state: OrchestratorState,
  { atMs, key, labels, versions }: HistoryChange,
  changes: Changes,
): void {
  const present = state.resource(APPLICATION_KIND, key);
  const working = versions.findLast(({ outcome }) => outcome === 'worked');
  const { applicationVersions, applicationVersionsBytes } = applicationLimits;
  let bytes = 0;
  const kept = versions.toReversed().filter((version, at) => {
    bytes += JSON.stringify([version.members, version.project]).length;
    const fits = at < applicationVersions && bytes <= applicationVersionsBytes;
    return fits || at === 0 || version === working;
  });
  state.putResource({
    kind: APPLICATION_KIND,
    name: key,
    labels: labels ?? present?.labels ?? {},
    spec: kept.toReversed(),
    createdAtMs: present?.createdAtMs ?? atMs,
    updatedAtMs: kept[0]?.createdAtMs ?? atMs,
  });
  changes.changedResources.add(`${APPLICATION_KIND}/${key}`);
}

export function removeHistory(state: OrchestratorState, key: string, changes: Changes): void {
  state.removeResource(APPLICATION_KIND, key);
  changes.changedResources.add(`${APPLICATION_KIND}/${key}`);
}

export function nextVersionOf(versions: readonly ApplicationVersion[]): number {
  return (versions.at(-1)?.version ?? 0) + 1;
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
export function readMembers(version: ApplicationVersion | undefined): readonly MemberRequest[] {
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

type VersionContents = Pick<ApplicationVersion, 'isSpread' | 'members' | 'project'>;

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

/**
 * The version that `tendril rollback` restores. Without `to`, this is the latest version with
 * different members that worked, or else that has not failed.
 */
export function findRollbackVersion(
  state: OrchestratorState,
  { name, to }: { readonly name: string; readonly to?: number | undefined },
): ApplicationVersion | undefined {
  const versions = historyOf(state, name);
  const current = versions.at(-1);
  if (to !== undefined || !current) return versions.find(({ version }) => version === to);
  const others = versions.filter(
    (one) => one.outcome !== 'failed' && !hasSameMembers(one, current),
  );
  return others.findLast(({ outcome }) => outcome === 'worked') ?? others.at(-1);
}

/** The keys of the applications with this full name, from this level and those above it. */
export function findApplicationKeys(state: OrchestratorState, name: string): string[] {
  return state
    .resourcesOf(APPLICATION_KIND)
    .flatMap((record) => (splitServiceKey(record.name).name === name ? record.name : []));
}
