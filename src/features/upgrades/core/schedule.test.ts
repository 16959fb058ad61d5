import { expect, test } from 'vitest';
import { type OrchestratorTree, sequenceNodes, UpgradeSchedule } from './schedule.ts';

function tree(
  path: string[],
  workers: string[],
  ...clusters: OrchestratorTree[]
): OrchestratorTree {
  const name = path.at(-1) ?? 'root';
  const replicas = [name, `${name}'`].map((one) => ({ name: one, leads: one === name }));
  return { path, workers, replicas, clusters };
}

const TREE = tree([], ['free'], tree(['a'], ['a1', 'a2', 'a3']), tree(['b'], ['b1', 'b2']));

/** The nodes that run together, if all take the same time. */
function waves(maxParallel: number, isPassedOver = (_name: string) => false): string[] {
  const schedule = new UpgradeSchedule(sequenceNodes(TREE), maxParallel);
  const found: string[] = [];
  while (schedule.waiting.length > 0) {
    const wave = [];
    for (let node = schedule.take(); node; node = schedule.take()) wave.push(node);
    for (const node of wave) schedule.ended(node, !isPassedOver(node.name));
    found.push(wave.map(({ name }) => name).join(' '));
  }
  return found;
}

test('upgrade/replicas-restart-last: one at a time, each site ends before the next, and the leader of the root is last', () => {
  expect(waves(1).join(' ')).toBe("free a1 a2 a3 a' a b1 b2 b' b root' root");
});

test('upgrade/replicas-restart-last, upgrade/first-node-alone: in parallel, replicas and the first node of a cluster still go alone', () => {
  expect(waves(20)).toEqual(['free a1 b1', 'a2 a3 b2', "a' b'", 'a b', "root'", 'root']);
});

test('upgrade/first-node-alone: a node that is passed over has brought no package to its cluster', () => {
  expect(waves(20, (name) => name === 'a1').slice(1, 3)).toEqual(['a2 b2', "a3 b'"]);
});
