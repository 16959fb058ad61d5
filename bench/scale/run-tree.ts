/** Takes one tree through all scenarios, and measures each level. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { READING_MS } from '../../src/core/model/messages/node-use.ts';
import { LEVEL_NAMES, type LevelName, type LevelTotals } from './level.ts';
import { SCENARIOS, type ScenarioName, settle } from './scenarios.ts';
import { type TreeShape, VirtualTree } from './virtual-tree.ts';

/** Each node learns its interval with its next heartbeat. */
const LONGEST_HEARTBEAT_MS = 24_000;

interface ScenarioResult {
  /** Virtual time until its outcome was reached. */
  readonly seconds: number;
  /** Of one orchestrator of each level: the mean, for each second of that time. */
  readonly rates: Readonly<Record<LevelName, LevelTotals>>;
}

export interface TreeResult {
  readonly shape: TreeShape;
  readonly scenarios: Readonly<Record<ScenarioName, ScenarioResult>>;
  /** Of one orchestrator of each level: the mean of what its core holds at the end. */
  readonly heapBytes: Readonly<Record<LevelName, number>>;
  readonly largestMessageBytes: Readonly<Record<LevelName, number>>;
}

export function runTree(shape: TreeShape, logProgress: (line: string) => void): TreeResult {
  const tree = new VirtualTree(shape);
  const results = Object.entries(SCENARIOS).map(([name, play]) => {
    logProgress(`${shape.nodes} nodes: ${name}`);
    if (name === 'idle') settle(tree);
    return [name, measureScenario(tree, play)];
  });
  return {
    shape,
    scenarios: Object.fromEntries(results),
    largestMessageBytes: byLevel((name) => tree.levels[name].largestMessageBytes),
    heapBytes: releaseCores(tree),
  };
}

/** One cluster with all nodes, which join within a second and then run nothing. */
export function runCluster(nodes: number): LevelTotals & { readonly heapBytes: number } {
  const tree = new VirtualTree({ regions: 1, clusters: 1, nodes });
  SCENARIOS.join(tree);
  tree.pass(LONGEST_HEARTBEAT_MS);
  const { rates } = measureScenario(tree, () => tree.pass(READING_MS));
  return { ...rates.cluster, heapBytes: releaseCores(tree).cluster };
}

function measureScenario(tree: VirtualTree, play: (tree: VirtualTree) => void): ScenarioResult {
  const startMs = tree.nowMs;
  const before = byLevel((name) => tree.levels[name].totals);
  play(tree);
  const seconds = (tree.nowMs - startMs) / 1_000;
  const rates = byLevel((name) => {
    const rateOf = (key: keyof LevelTotals) =>
      (tree.levels[name].totals[key] - before[name][key]) / seconds / tree.members[name].length;
    return { cpuMs: rateOf('cpuMs'), messages: rateOf('messages'), bytes: rateOf('bytes') };
  });
  return { seconds, rates };
}

/** Drops the cores level by level, and returns the memory that this frees for one core of each. */
function releaseCores({ members }: VirtualTree): Record<LevelName, number> {
  let usedBytes = usedHeapBytes();
  const release = (name: LevelName) => {
    const before = usedBytes;
    for (const member of members[name]) member.end();
    usedBytes = usedHeapBytes();
    return (before - usedBytes) / members[name].length;
  };
  // The largest level is first, because the first difference includes some older garbage.
  const cluster = release('cluster');
  return { cluster, region: release('region'), root: release('root') };
}

export function usedHeapBytes(): number {
  setFlagsFromString('--expose-gc');
  const collectGarbage: () => void = runInNewContext('gc');
  // Array buffers count as freed only after the second collection.
  collectGarbage();
  collectGarbage();
  const { arrayBuffers, heapUsed } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

function byLevel<Value>(read: (name: LevelName) => Value): Record<LevelName, Value> {
  const [root, region, cluster] = LEVEL_NAMES;
  return { root: read(root), region: read(region), cluster: read(cluster) };
}
