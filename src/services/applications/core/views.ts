/** What the API shows of an application and its history. */

import { must } from '../../../core/base/assert.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { namespaceOf, relativeName } from '../../../core/base/namespaces.ts';
import { splitServiceKey } from '../../../core/base/parent-key.ts';
import type { MemberEffect } from '../../../core/kinds/kind.ts';
import { withRelativeNames } from '../../../core/kinds/references.ts';
import type { SealedSecretSpec } from '../../../core/kinds/secret/schema.ts';
import type { ApplyApplication, MemberRequest } from '../../../core/model/application-requests.ts';
import { APPLICATION_LABEL } from '../../../core/model/spec/membership.ts';
import { hasPrivateEnv } from '../../../core/model/spec/secrets.ts';
import { API_VERSION, type ServiceSpec } from '../../../core/model/spec/service.ts';
import { differenceOf, excerptOfDifference } from '../../../core/orchestrator/audit/difference.ts';
import type { ResourceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import type { HistoryEntry, StoredMember } from '../../../releases/core/history.ts';
import type { ListedRevision } from '../../../releases/core/history-rows.ts';
import { listHistory } from '../../../releases/core/history-rows.ts';
import { shownReleaseOf } from '../../../releases/core/numbers.ts';
import { isServing, serviceView } from '../../reconcile/core/service-views.ts';
import { SiteReleases } from '../../sites/core/site-releases.ts';
import { findRollout } from '../../waves/core/records.ts';
import { phaseOfApplication } from './application-phase.ts';
import { kindOfMember } from './member-requests.ts';
import { isRemoved } from './members.ts';
import { historyOf, isSameResource, readMembers } from './records.ts';
import { memberKindOf } from './schema.ts';
import { explainUnfollowedValues } from './site-conversions.ts';
import type { ApplicationVersionView, ApplicationView, MemberChange } from './view-schema.ts';

export function applicationView(record: ResourceRecord, context: ViewContext): ApplicationView {
  const { createdAtMs, labels, name } = record;
  const history = historyOf(context.state, name);
  const current = history.at(-1);
  const { level } = splitServiceKey(name);
  const services = context.state
    .servicesOfApplication(name)
    .filter((one) => !isRemoved(one) || context.state.countOf(one.key) > 0)
    .map((one) => serviceView(one, context))
    .filter(({ phase }) => phase !== 'TERMINATED');
  const resources = readMembers(current).map((one) => manifestOf(one, shownSpecOf(one)));
  const [member] = context.state.servicesOfApplication(name);
  const rollout = findRollout(context.state, { kind: 'Application', name });
  const sites = rollout && new SiteReleases(context, [rollout]).count();
  const own = phaseOfApplication(services);
  const { phase, reason } =
    sites?.obstacle && own.phase === 'RUNNING'
      ? ({ phase: 'DEGRADED', reason: sites.obstacle } as const)
      : own;
  return {
    name,
    labels,
    owner: level === 0 ? 'user' : 'parent',
    level: level || undefined,
    version: member ? shownReleaseOf(context.state, member) : (current?.version ?? 0),
    phase,
    reason: reason || explainUnfollowedValues(context.state, name),
    failedUpdate: findFailedUpdate(history),
    halted: services.find((one) => one.halted)?.halted,
    createdAtMs,
    updatedAtMs: current?.createdAtMs ?? createdAtMs,
    sites: sites && { ready: sites.ready, wanted: sites.wanted },
    services: services.map(({ name, phase, reason, running, skipped, wanted }) => {
      const isGone = isRemoved(must(context.state.services.get(name), name));
      return { name, phase, reason, running, wanted, skipped, isRemoved: isGone || undefined };
    }),
    siteLabels: current?.project?.labels,
    versions: listHistory(context, `application/${name}`, services.every(isServing)).map(
      versionView,
    ),
    spec: {
      spread: current?.isSpread ?? false,
      ...(current?.project && { source: null }),
      resources,
    },
  };
}

function findFailedUpdate(history: readonly HistoryEntry[]): ApplicationView['failedUpdate'] {
  const failed = history.findLast(({ outcome }) => outcome === 'failed');
  const { cause, outcome, reason } = history.at(-1) ?? {};
  const hasFailed = cause === 'failure' || outcome === 'failed';
  return failed && hasFailed && reason !== undefined
    ? { generation: failed.version, reason }
    : null;
}

/** The spec that the view would have after the request, with changed secret values marked. */
export function previewMembers(
  { isSpread, members, name, project }: ApplyApplication,
  context: ViewContext,
): ApplicationView['spec'] {
  const resources = members.map((member) => {
    const isSecret = kindOfMember(member) === 'Secret';
    const secret = isSecret && memberKindOf({ kind: 'Secret' }).preview?.(member, context);
    return manifestOf(member, secret || shownSpecOf(member));
  });
  const isSame = historyOf(context.state, name).at(-1)?.project?.digest === project?.digest;
  const source = isSame ? null : 'a new source';
  return { spread: isSpread, ...(project && { source }), resources };
}

/** Implements `ResourceKind.compareMembers`. */
export function compareMembers(
  before: ApplicationView['spec'] | undefined,
  after: ApplicationView['spec'],
): MemberEffect[] {
  const byId = (spec: typeof before) =>
    new Map(spec?.resources.map((one) => [`${one.kind}/${one.metadata.name}`, one]));
  const [old, next] = [byId(before), byId(after)];
  return [...new Map([...next, ...old])].flatMap(([id, { kind, metadata }]) => {
    if (isEqual(old.get(id), next.get(id))) return [];
    const effect = !old.has(id) ? 'added' : next.has(id) ? 'changed' : 'removed';
    return { kind, name: metadata.name, effect } as const;
  });
}

function shownSpecOf(member: MemberRequest): unknown {
  const kind = kindOfMember(member);
  const namespace = namespaceOf(member.name);
  if (member.type === 'applyService') {
    const { application: _, sitePatches: __, ...spec } = member.spec;
    return withRelativeNames(kind, spec, namespace);
  }
  if (kind !== 'Secret') return withRelativeNames(kind, member.spec, namespace);
  const { digests } = member.spec as SealedSecretSpec; // it was sealed when it was applied
  return { data: Object.fromEntries(Object.keys(digests).map((key) => [key, null])) };
}

function manifestOf(member: MemberRequest, spec: unknown) {
  const { [APPLICATION_LABEL]: _, ...labels } = member.labels;
  const metadata = { name: relativeName(member.name, namespaceOf(member.name)), labels };
  return { apiVersion: API_VERSION, kind: kindOfMember(member), metadata, spec };
}

const knownChanges = new WeakMap<readonly StoredMember[], WeakMap<object, MemberChange[]>>();

function versionView({
  before,
  entry,
  generations,
  row,
  version,
}: ListedRevision): ApplicationVersionView {
  const known = knownChanges.getOrInsertComputed(entry.members, () => new WeakMap());
  const isComparable = before && !before.isPruned && !entry.isPruned;
  return {
    version,
    ...row,
    generations: Object.fromEntries(Object.keys(generations).map((key) => [key, version])),
    changes: isComparable
      ? known.getOrInsertComputed(before.members, () => findChanges(before.members, entry.members))
      : [],
  };
}

/** Only digests are hidden from everyone. The API hides the fields that are marked as private. */
const HIDDEN_FIELD = /^secret$/;

function findChanges(before: readonly StoredMember[], after: readonly StoredMember[]) {
  const find = (members: readonly StoredMember[], { kind, name }: StoredMember) =>
    members.find((one) => one.kind === kind && one.name === name);
  const fieldsOf = ({ kind, labels, spec }: StoredMember) =>
    kind === 'Secret'
      ? { labels, secret: (spec as SealedSecretSpec).digests }
      : { labels, ...(spec as object), sitePatches: undefined };
  const changed = after.flatMap((member): MemberChange[] => {
    const { kind, name } = member;
    const old = find(before, member);
    if (!old) return [{ kind, name, effect: 'added', fields: [] }];
    if (isSameResource(member, old)) return [];
    const [from, to] = [fieldsOf(old), fieldsOf(member)];
    const { changes } = differenceOf(from, to, HIDDEN_FIELD, excerptOfDifference);
    const isPrivate = [old, member].some(
      // The cast is safe, because a member of this kind has this spec.
      ({ spec }) => kind === 'Service' && hasPrivateEnv(spec as ServiceSpec),
    );
    const fields = changes.map((one) =>
      isPrivate && /^env[.[]/.test(one.field)
        ? { ...one, isPrivate }
        : withFilePath(one, old, member),
    );
    return [{ kind, name, effect: 'changed', fields }];
  });
  const removed = before
    .filter((member) => !find(after, member))
    .map(({ kind, name }): MemberChange => ({ kind, name, effect: 'removed', fields: [] }));
  return [...changed, ...removed];
}

/** Replaces the index in `files[0].text` with the path, if both versions have that file there. */
function withFilePath(change: MemberChange['fields'][number], ...members: readonly StoredMember[]) {
  const field = change.field.replace(/^files\[(\d+)\]/, (whole, index: string) => {
    // The cast is safe, because only the spec of a program has `files`.
    const [before, after] = members.map(
      ({ spec }) => (spec as { files?: { path: string }[] }).files?.[Number(index)]?.path,
    );
    return before !== undefined && before === after ? `files[${before}]` : whole;
  });
  return { ...change, field };
}
