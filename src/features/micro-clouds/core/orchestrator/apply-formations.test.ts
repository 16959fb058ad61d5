import { expect, test } from 'vitest';
import { Changes } from '../../../../core/orchestrator/state/changes.ts';
import { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { sha256 } from '../../../../drivers/sha256.ts';
import { formationOf } from '../testing.ts';
import { applyFormationStep } from './apply-formations.ts';
import { Formations } from './formations.ts';

test('a node that has left two clusters gets the formation of the last one', () => {
  const state = new OrchestratorState(sha256);
  const context = { state, atMs: 0, changes: new Changes() };
  const headOf = (name: string) => {
    return { name, region: 'north', cluster: name, leadership: 'standing' } as const;
  };
  const found = (name: string, ...nodes: readonly [string, ...string[]]) =>
    applyFormationStep(context, {
      do: 'found',
      topology: 'milan',
      cluster: headOf(name),
      founder: nodes[0],
      members: formationOf(1, nodes).members,
    });
  const change = (name: string, ...nodes: readonly string[]) =>
    applyFormationStep(context, {
      do: 'changeMembers',
      cluster: headOf(name),
      seenNumber: 1,
      members: formationOf(1, nodes).members,
    });
  found('m2', 'b');
  found('m1', 'a', 'c');
  change('m1', 'a');
  expect(state.part(Formations).formationOf('c')?.cluster).toBe('m1');
  change('m2', 'b', 'c');
  change('m2', 'b');
  expect(state.part(Formations).formationOf('c')?.cluster).toBe('m2');
});
