/** Converts the specs of data format 2, in the log and in a node's desired state. Pure. */
import { writeStoredAssignments } from '../core/agent/stored-assignments.ts';
import type { Assignment } from '../core/model/messages/messages.ts';
import { type SpecWithMounts, writableFoldersOf } from '../core/model/spec/host-folders.ts';
import { readPlainSpec } from '../core/model/spec/stored-spec.ts';

/** The stored spec of a service, a task or a variant, as far as the import reads it. */
export interface Format2Spec {
  readonly image?: string;
  readonly imageArchive?: string;
  readonly blobs?: readonly { readonly path: string }[];
  readonly variants?: readonly Format2Spec[];
  readonly volumes?: readonly { readonly name: string }[];
  readonly replicas?: number | string;
  readonly update?: object;
}

/** Something that the import has not carried over. */
export interface Omission {
  readonly subject: string;
  readonly problem: string;
  /** What was declared. It may have passwords, so it is not logged. */
  readonly declared?: unknown;
}

/** Returns the spec in today's stored form. Each level converts alike, so no program changes. */
export function convertSpec({ imageArchive, ...spec }: Format2Spec): Format2Spec {
  // Once an orchestrator had resolved it, the archive was the blob without a path.
  const blobs = spec.blobs?.filter(({ path }) => path !== '');
  const hadArchive = imageArchive !== undefined || blobs?.length !== spec.blobs?.length;
  return {
    ...spec,
    ...(blobs && { blobs }),
    ...(spec.variants && { variants: spec.variants.map(convertSpec) }),
    // Every node pulled its images itself.
    ...(spec.image !== undefined && !hadArchive && { directPull: true }),
    // A writable host folder is data now, which two instances never have at once.
    ...(spec.update &&
      writableFoldersOf(spec as SpecWithMounts).length > 0 && {
        update: Object.fromEntries(Object.entries(spec.update).filter(isWithoutOverlap)),
      }),
  };
}

function isWithoutOverlap([, value]: [string, unknown]): boolean {
  return value !== 'start-first' && value !== 'canary';
}

/** What `convertSpec` cannot preserve. */
export function listLosses(spec: Format2Spec): string[] {
  const programs = [spec, ...(spec.variants ?? [])];
  const losses = [];
  if (programs.some(({ imageArchive }) => imageArchive))
    losses.push('imageArchive no longer exists; push the image, and apply again without it');
  if (spec.update && JSON.stringify(convertSpec(spec).update) !== JSON.stringify(spec.update))
    losses.push('it writes to a host folder, so an update now stops the old instance first');
  return losses;
}

export function describeProblem(error: unknown): string {
  const { issues } = error as { issues?: { path: unknown[]; message: string }[] };
  return issues?.map((one) => `${one.path.join('.')}: ${one.message}`).join('; ') ?? String(error);
}

export interface Format2Assignment extends Pick<Assignment, 'id' | 'service'> {
  readonly spec: Format2Spec & Pick<Assignment['spec'], 'runtime' | 'selfOrganising' | 'stopGrace'>;
}

/** Converts the stored desired state, with which a node starts while it is offline. */
export function convertAssignments(text: string) {
  const old: Record<'assignments' | 'leaving', Format2Assignment[]> & {
    refused?: { id: string; reason: string }[];
  } = JSON.parse(text);
  const omissions: Omission[] = [];
  const convert = ({ id, service, spec }: Format2Assignment): Assignment[] => {
    try {
      return [{ id, service, spec: readPlainSpec(convertSpec(spec)) }];
    } catch (error) {
      omissions.push({ subject: `instance/${id}`, problem: describeProblem(error) });
      return [];
    }
  };
  const { leaving = [], refused = [] } = old;
  const assignments = old.assignments.flatMap(convert);
  // Without an epoch, the node is sent its whole desired state.
  const stored = { epoch: '', version: 0, assignments, refused, leaving: leaving.flatMap(convert) };
  const isAccepted = ({ id }: { id: string }) => !refused.some((one) => one.id === id);
  const accepted = assignments.filter(isAccepted);
  // A container that is no longer valid keeps its data too.
  const containers = old.assignments.filter(
    (one) => isAccepted(one) && one.spec.runtime === 'container',
  );
  return { text: writeStoredAssignments(stored), accepted, containers, omissions };
}
