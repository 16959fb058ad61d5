/**
 * Which objects and blobs a child may read (ADR 0016). Any machine can be stolen, so membership
 * alone gives no access.
 *
 *  - child-access/read-assigned-only: A child reads only the objects and blobs that its instances
 *    and tasks name. A cluster also reads the objects that their owner has shared with sites.
 */

import { ProgramObjects } from '../../access/program-objects.ts';
import { scopeOfInstance } from '../../access/scopes.ts';
import type { ObjectView } from '../../model/object.ts';
import type { BlobReference } from '../../model/spec/artifact.ts';
import { isSharedWithSites } from '../../model/spec/sharing.ts';
import { type AssignedProgram, featureProgramsOn } from '../state/queries.ts';
import type { OrchestratorState } from '../state/state.ts';

export function mayReadObject(
  state: OrchestratorState,
  child: string,
  object: ObjectView,
): boolean {
  if (state.children.get(child)?.record.kind === 'cluster' && isSharedWithSites(object))
    return true;
  return assignedPrograms(state, child).some(
    ({ scope, spec }) => new ProgramObjects(spec.objects, scope).show(object) !== null,
  );
}

/**
 * Returns the blobs that the child's work needs: artifacts and task inputs. For a folder,
 * the blob is the list of its files.
 */
export function assignedBlobs(state: OrchestratorState, child: string): readonly BlobReference[] {
  const services = new Set(state.instancesOn(child).map(({ service }) => service));
  // Include all stored versions, because a site may still start the previous one or roll back to
  // it.
  const specs = [...services].flatMap((key) => [
    ...(state.services.get(key)?.specs.values() ?? []),
  ]);
  return [...specs, ...featureProgramsOn(state, child).map(({ spec }) => spec)].flatMap(
    ({ blobs = [] }) => blobs,
  );
}

function assignedPrograms(state: OrchestratorState, child: string): readonly AssignedProgram[] {
  const instances = state.instancesOn(child).map((instance) => ({
    id: instance.id,
    spec: state.specOf(instance),
    scope: scopeOfInstance(instance.id),
  }));
  return [...instances, ...featureProgramsOn(state, child)];
}
