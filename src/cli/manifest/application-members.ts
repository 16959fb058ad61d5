/** Puts manifests into their applications, while keeping the file and line of each member. */
import { ok, type Result, refused } from '../../core/base/result.ts';
import { resolveNames } from '../../core/kinds/resolve-names.ts';
import type { ErrorDetail } from '../../core/model/errors.ts';
import { type Finding, formatPath, validate } from '../../core/model/validation.ts';
import { applicationKind } from '../../services/applications/core/kind.ts';
import { canBeMember } from '../../services/applications/core/scoped-names.ts';
import type { PlacedResource } from './project-format.ts';

type Assembled<T> = Result<T, readonly ErrorDetail[]>;

/**
 * Moves the resources that can be members into the application that lists none. If there are
 * several such applications, each takes the resources of its own folder.
 */
export function gatherMembers(all: readonly PlacedResource[]): Assembled<PlacedResource[]> {
  const owners = all.filter((one) => one.resource.kind === applicationKind.kind && !one.members);
  const ownerOf = (member: PlacedResource) =>
    owners.find((owner) => owners.length === 1 || folderOf(owner) === folderOf(member));
  const members = all.filter((one) => canBeMember(one.resource) && ownerOf(one));
  const problems: ErrorDetail[] = [];
  const gathered = all.flatMap((one) => {
    if (members.includes(one)) return [];
    if (!owners.includes(one)) return one;
    const own = members.filter((member) => ownerOf(member) === one);
    // Applying only the application's own file would otherwise remove all of its members.
    if (own.length === 0)
      problems.push({ ...one.place, message: ownerOf(one) === one ? NO_MEMBERS : SHARED_FOLDER });
    return { ...one, members: own };
  });
  return problems.length > 0 ? refused(problems) : ok(gathered);
}

const NO_MEMBERS =
  'the application has no members: apply its whole folder, or list them in spec.resources';
const SHARED_FOLDER =
  'another application owns the manifests of this folder; use a folder for each';

function folderOf({ place: { file = '' } }: PlacedResource): string {
  return file.slice(0, file.lastIndexOf('/') + 1).replace(/^\.\//, '');
}

/** Fills `spec.resources` of an application, and checks its members as the API will. */
export function insertMembers(
  placed: PlacedResource,
  namespace: string,
): Assembled<PlacedResource> {
  const { members, resource } = placed;
  if (!members) return ok(placed);
  const resources = members.map((member) => member.resource);
  const whole = { ...resource, spec: { ...Object(resource.spec), resources } };
  const parsed = validate(applicationKind.schema, whole);
  const resolved = parsed.ok ? resolveNames(parsed.value, namespace) : parsed;
  if (resolved.ok) return ok({ ...placed, resource: whole });
  return refused(
    resolved.error.map((finding) => {
      const [, list, index, ...path] = finding.path;
      const member = list === 'resources' && typeof index === 'number' ? members[index] : undefined;
      return member
        ? locateIn(member, { ...finding, path, field: formatPath(path) })
        : locateIn(placed, finding);
    }),
  );
}

function locateIn({ locate, place }: PlacedResource, finding: Finding): ErrorDetail {
  return locate?.(finding) ?? { ...place, message: `${finding.message} (${finding.field})` };
}
