import { expect, test } from 'vitest';
import { Observations } from '../../../../core/orchestrator/children/observations.ts';
import { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { sha256 } from '../../../../drivers/sha256.ts';
import { formationOf, MEETING_POINT } from '../testing.ts';
import { clustersWithOwnServices, formationForCutOffNode } from './child-formations.ts';
import { Formations } from './formations.ts';

function clusterThatReports(report: { readonly ownServices: number; readonly url?: string }) {
  const state = new OrchestratorState(sha256);
  const formation = formationOf(1, ['a', 'b'], { meetingPoint: MEETING_POINT });
  state.part(Formations).putCluster({
    topology: 'milan',
    region: 'north',
    cluster: 'm1',
    formation,
    changedAtMs: 0,
    isSettled: true,
    wasNeverOpen: false,
    attempts: 0,
    former: [],
    problems: [],
  });
  const observations = new Observations(() => true);
  const link = observations.getOrCreate(formation.cluster, 0);
  Object.assign(link, {
    session: 's',
    features: { formation: { number: 1, missing: [], ...report } },
  });
  return { state, observations };
}

test('a topology has clusters with services of their own users', () => {
  const of = (ownServices: number) =>
    clustersWithOwnServices(clusterThatReports({ ownServices }), 'milan');
  expect(of(2)).toEqual(['milan-north-m1 has 2 of its own']);
  expect(of(0)).toEqual([]);
  const offline = clusterThatReports({ ownServices: 1 });
  offline.observations.getOrCreate('milan-north-m1', 0).session = null;
  expect(clustersWithOwnServices(offline, 'milan')).toHaveLength(1);
});

test('a node that is cut off from its cluster gets the present address', () => {
  const url = 'https://c:7443';
  const context = clusterThatReports({ ownServices: 0, url });
  expect(formationForCutOffNode(context, 'b')?.meetingPoint).toEqual({ ...MEETING_POINT, url });
  expect(formationForCutOffNode(context, 'z')).toBeNull();
});
