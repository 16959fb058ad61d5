/** The time that the merge of many unlike summaries takes in one step. */
import { Prng } from '../../src/core/base/prng.ts';
import { mergeSummaries, summaryOfNode } from '../../src/core/capacity/summaries.ts';
import { SummaryTree } from '../../src/core/capacity/summary-tree.ts';
import { type Figure, figure } from '../bench.ts';

const NODES = 10_000;
const RUNS = 5;
const STEP_GOAL = { atMost: 10 };

export function measureSummarySteps(): readonly Figure[] {
  const random = new Prng(1);
  const runs = Array.from({ length: RUNS }, () => {
    const children = Array.from({ length: NODES }, (_, number) => unlikeNode(number, random));
    const tree = new SummaryTree();
    const all = stepsOf(tree, children);
    const one = stepsOf(tree, children.with(0, unlikeNode(0, random)));
    const atOnceMs = busyMsOf(() => mergeSummaries(children.map(({ summary }) => summary)));
    return { all, one, atOnceMs };
  });
  const name = '10,000 unlike summaries';
  const sum = (times: readonly number[]) => times.reduce((a, b) => a + b, 0);
  return [
    figure(
      { name: `${name}, all new: longest step`, unit: 'ms', goal: STEP_GOAL },
      runs.map(({ all }) => Math.max(...all)),
    ),
    figure(
      { name: `${name}, all new: all steps`, unit: 'ms' },
      runs.map(({ all }) => sum(all)),
    ),
    figure(
      { name: `${name}, one changed: longest step`, unit: 'ms', goal: STEP_GOAL },
      runs.map(({ one }) => Math.max(...one)),
    ),
    figure(
      { name: `${name}, one changed: all steps`, unit: 'ms' },
      runs.map(({ one }) => sum(one)),
    ),
    figure(
      { name: `${name}, for comparison in one merge`, unit: 'ms' },
      runs.map(({ atOnceMs }) => atOnceMs),
    ),
  ];
}

/** The milliseconds of each step. */
function stepsOf(tree: SummaryTree, children: Parameters<SummaryTree['begin']>[0]): number[] {
  const times = [busyMsOf(() => tree.begin(children) && tree.advance())];
  while (tree.isMerging) times.push(busyMsOf(() => tree.advance()));
  return times;
}

/** Elapsed time includes other processes, and CPU time includes other threads. So the lower one. */
function busyMsOf(work: () => void): number {
  const [startMs, before] = [performance.now(), process.cpuUsage()];
  work();
  const { system, user } = process.cpuUsage(before);
  return Math.min(performance.now() - startMs, (system + user) / 1_000);
}

function unlikeNode(number: number, random: Prng) {
  const name = `node-${number}`;
  const total = { cpuMilli: 8_000, memoryBytes: 2 ** 34, diskBytes: 2 ** 37 };
  const part = (amount: number) => Math.floor(amount * random.next());
  const free = {
    cpuMilli: part(total.cpuMilli),
    memoryBytes: part(total.memoryBytes),
    diskBytes: part(total.diskBytes),
  };
  const summary = summaryOfNode({
    name,
    total,
    free,
    load: random.next(),
    runtimes: ['process'],
    architecture: number % 2 === 0 ? 'amd64' : 'arm64',
    labels: { serial: name, rack: `rack-${number % 200}`, tier: `tier-${number % 3}` },
    position: { latitude: 47 + 8 * random.next(), longitude: 6 + 9 * random.next() },
  });
  return { name, summary };
}
