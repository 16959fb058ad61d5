/**
 * Which objects an instance or a task of a child may read and write
 * (artifacts/declared-objects-only).
 */

import { ProgramObjects } from '../../../core/access/program-objects.ts';
import { scopeOfInstance } from '../../../core/access/scopes.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { featureProgramsOn } from '../../../core/orchestrator/state/queries.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';

/**
 * Returns the objects that the instance or task attempt `id` may access. Throws `not_found` if the
 * child does not run it.
 */
export function objectUsesOf(state: OrchestratorState, child: string, id: string): ProgramObjects {
  const instance = state.instances.get(id);
  if (instance?.child === child) {
    const spec = state.services.get(instance.service)?.specs.get(instance.generation);
    if (spec) return new ProgramObjects(spec.objects, scopeOfInstance(id));
  }
  const program = featureProgramsOn(state, child).find((one) => one.id === id);
  if (program) return new ProgramObjects(program.spec.objects, program.scope);
  throw new CodedError('not_found', `instance or task ${id} on ${child}`);
}
