import { expect, it } from 'vitest';
import type { ClusterPath } from '../../../cli/context/cluster-path.ts';
import { childView } from '../../../cli/testing/views.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { survey } from './survey.ts';
import type { OrchestratorMembers } from './upgrade-client.ts';

const SITE = childView({ name: 'site', kind: 'cluster' });
const NO_MEMBERS = { nodes: [], clusters: [], replicas: [] };

/** The root has one cluster. Each orchestrator below the root reports `below`. */
async function surveyWith(below: Partial<OrchestratorMembers>) {
  const passedOver: string[] = [];
  const members = async (path: ClusterPath) => {
    expect(path.length).toBeLessThan(limits.nodePathLength);
    return { ...NO_MEMBERS, ...(path.length === 0 ? { clusters: [SITE] } : below) };
  };
  const tree = await survey({ members, isLeftBehind: async () => false }, [], (path) =>
    passedOver.push(path.join('/')),
  );
  return { tree, passedOver };
}

it.each(['nodes', 'clusters'])('passes over a cluster with a route among its %s', async (kind) => {
  const name = '../../../../nodes/n1/drain';
  const { tree, passedOver } = await surveyWith({ [kind]: [childView({ name })] });
  expect([tree.clusters, passedOver]).toEqual([[], ['site']]);
});

it('ends in an endless chain of clusters', async () => {
  expect((await surveyWith({ clusters: [SITE] })).passedOver).toHaveLength(1);
});
