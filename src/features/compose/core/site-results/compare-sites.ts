/**
 * Checks the conversion of a project for one site, and reduces it to patches on the base members.
 *
 *  - compose/checked-for-each-site: No site gets host access beyond the namespace's allowance and
 *    the author's permissions, more resources than a quota counts, or other resources by name.
 */
import {
  beyondAllowance,
  describeHostAccess,
  HOST_PERMISSIONS,
  hostAccessOf,
} from '../../../../core/access/host-access.ts';
import { isEqual } from '../../../../core/base/equal.ts';
import { ok, type Result, refused } from '../../../../core/base/result.ts';
import { chargeOf } from '../../../../core/capacity/vectors.ts';
import type { MemberRequest } from '../../../../core/model/application-requests.ts';
import type { ErrorDetail } from '../../../../core/model/errors.ts';
import type { ServiceSpec } from '../../../../core/model/spec/service.ts';
import { siteInputsOf } from '../../../../core/model/spec/templates.ts';
import { hasState } from '../../../../core/model/spec/volume.ts';
import { checkHostPorts } from '../../../../services/applications/core/check-members.ts';
import {
  describeMember,
  idOfMember,
  isServiceMember,
} from '../../../../services/applications/core/member-requests.ts';
import { isSameResource, writeMember } from '../../../../services/applications/core/records.ts';
import type { SiteConditions } from '../../../../services/applications/core/site-conversions.ts';
import { createPatch } from '../../../../services/values/core/site-patches.ts';
import type { SpecPath } from '../draft.ts';

/** The Services and Secrets of one conversion. */
export interface ConvertedMembers {
  readonly members: readonly MemberRequest[];
  /** The position in the Compose files of a path in the spec of a member. */
  placeOf(member: MemberRequest, path: SpecPath): Omit<ErrorDetail, 'message'>;
}

/** Fields that the root itself acts on, or that name other resources. */
const FIXED_FIELDS = [
  'application',
  'artifacts',
  'autoscale',
  'configs',
  'dependsOn',
  'directPull',
  'disconnect',
  'imageLogin',
  'networkOf',
  'objects',
  'placement',
  'priority',
  'publish',
  'replicas',
  'secrets',
  'selfOrganising',
  'sharedWith',
  'update',
  'uses',
  'volumes',
] as const;

/** The problems that a conversion has whatever the other sites get. */
export function checkConversion(site: ConvertedMembers, conditions: SiteConditions): ErrorDetail[] {
  const services = site.members.filter(isServiceMember);
  const problems = services.flatMap((member) =>
    beyondAllowance(hostAccessOf(member.spec), conditions.allowance)
      .filter(({ kind }) => !conditions.hostPermissions.includes(HOST_PERMISSIONS[kind]))
      .map((access) => ({
        ...site.placeOf(member, []),
        message: `${describeHostAccess(access)} needs ${HOST_PERMISSIONS[access.kind]}, or allow.${access.kind} in the namespace`,
      })),
  );
  const conflict = checkHostPorts(services);
  return conflict ? [...problems, { field: '', message: conflict.what }] : problems;
}

/** Returns the patch of each service as JSON, by its name. */
export function findPatches(
  base: readonly MemberRequest[],
  site: ConvertedMembers,
  { hasQuota }: SiteConditions,
): Result<ReadonlyMap<string, string>, readonly ErrorDetail[]> {
  const others = new Map(base.map((member) => [idOfMember(member), member]));
  const own = new Set(site.members.map(idOfMember));
  const missing = base.find((member) => !own.has(idOfMember(member)));
  if (missing)
    return refused([{ field: '', message: describeOtherMembers(missing, 'is missing') }]);
  const patches = new Map<string, string>();
  for (const member of site.members) {
    const refuse = (path: SpecPath, message: string) =>
      refused([{ ...site.placeOf(member, path), message }]);
    const other = others.get(idOfMember(member));
    if (!other) return refuse([], describeOtherMembers(member, 'is added'));
    if (isServiceMember(member) && isServiceMember(other)) {
      const fixed = findFixedDifference(other.spec, member.spec);
      if (fixed)
        return refuse(fixed, `changes spec.${fixed[0]}, which must be the same at all sites`);
      if (hasQuota && exceedsResources(member.spec, other.spec))
        return refuse(['resources'], MORE_RESOURCES);
      patches.set(member.name, createPatch(other.spec, member.spec));
    } else if (!isSameResource(writeMember(member), writeMember(other)))
      return refuse([], 'differs by site: take the variable from x-tendril.secret instead');
  }
  return ok(patches);
}

const MORE_RESOURCES =
  "needs more resources than the namespace's quota counts for a site; make the largest amount the default";

function describeOtherMembers(member: MemberRequest, change: string): string {
  return `${describeMember(member)} ${change}, but all sites must have the same services: set COMPOSE_PROFILES with --profile, not as a value of a site`;
}

function findFixedDifference(base: ServiceSpec, site: ServiceSpec): SpecPath | undefined {
  const read = (spec: ServiceSpec, field: string): unknown => {
    if (field === 'secrets')
      return spec.secrets.map((use) => ({ ...use, templates: use.templates !== undefined }));
    // Host names matter only on the node.
    if (field === 'uses') return spec.uses.map((use) => ({ ...use, names: [] }));
    return Reflect.get(spec, field);
  };
  for (const field of FIXED_FIELDS) {
    const [before, after] = [read(base, field), read(site, field)];
    if (isEqual(before, after)) continue;
    if (!Array.isArray(before) || !Array.isArray(after)) return [field];
    return [field, after.findIndex((item, at) => !isEqual(item, before[at]))];
  }
  if (hasState(base) !== hasState(site)) return ['mounts'];
  // The table has columns only for the templates of the base spec.
  return isEqual(siteInputsOf(base), siteInputsOf(site)) ? undefined : ['env'];
}

function exceedsResources(site: ServiceSpec, base: ServiceSpec): boolean {
  const [own, most] = [chargeOf(site), chargeOf(base)];
  const amounts = ['cpuMilli', 'memoryBytes', 'diskBytes'] as const;
  return amounts.some((one) => own[one] > most[one]) || !isEqual(own.devices, most.devices);
}
