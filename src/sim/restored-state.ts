/** Checks that a snapshot loses nothing of the state of an orchestrator. */
import { isEqual } from '../core/base/equal.ts';
import { jsonTexts } from '../core/base/json-texts.ts';
import { OrchestratorState } from '../core/orchestrator/state/state.ts';
import { SimulationFailure } from './kernel/failure.ts';

/**
 * Compares the stored form, which finds a table that `restore` forgets, and each field of the
 * object, which finds a table that `toJSON` forgets.
 */
export function checkRestoredState(live: OrchestratorState): void {
  const stored: unknown = JSON.parse([...jsonTexts(live)].join(''));
  const restored = OrchestratorState.fromJSON(stored, live.hash);
  const [before, after] = [fieldsOf(live), fieldsOf(restored)];
  for (const [name, value] of Object.entries(before))
    if (!isEqual(value, after[name]))
      throw new SimulationFailure(
        `a snapshot changes ${name}\nlive     ${JSON.stringify(value)}\nrestored ${JSON.stringify(after[name])}`,
      );
}

function fieldsOf(state: OrchestratorState): Readonly<Record<string, unknown>> {
  const expand = (_: string, value: unknown) =>
    value instanceof Map || value instanceof Set ? [...value] : value;
  return JSON.parse(JSON.stringify({ ...state, 'the stored form': state }, expand));
}
