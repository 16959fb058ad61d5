import { expect, test } from 'vitest';
import { limits } from '../../base/limits/limits.ts';
import { serviceSpecSchema } from '../../model/spec/service.ts';
import { summary, TestOrchestrator } from '../testing/site.ts';

/** Its nodes have connected, and so has the cluster. */
function clusterOf(size: number, labelsOf = (_: string): Record<string, string> => ({})) {
  const site = new TestOrchestrator();
  const nodes = Array.from({ length: size }, (_, at) => `n${at}`);
  for (const name of nodes) site.node(name, labelsOf(name));
  const spec = serviceSpecSchema.parse({
    runtime: 'process',
    command: ['a'],
    replicas: 'per-node',
  });
  site.fromParent({ id: 'shop-1', service: 'shop', spec });
  site.pass(limits.largeClusterReportMs, ...nodes);
  const summaries = () => site.saidToParent.flatMap((message) => message.summary ?? []);
  return { site, nodes, summaries };
}

test.each([
  { size: limits.smallClusterNodes, atOnce: limits.smallClusterNodes },
  { size: 40, atOnce: 0 },
])(
  'of the changes of $size nodes, $atOnce reach the parent at once (summary/throttle-large-clusters)',
  ({ atOnce, size }) => {
    const { nodes, site, summaries } = clusterOf(size);
    site.saidToParent.length = 0;
    for (const name of nodes) {
      site.report(name, [], [], { summary: summary(name, { changed: 'yes' }) });
      site.converge(name);
    }
    expect(summaries()).toHaveLength(atOnce);
    expect(site.saidToParent.length).toBeLessThanOrEqual(2 * atOnce);

    site.pass(limits.largeClusterReportMs, ...nodes);
    expect(summaries().at(-1)?.groups).toMatchObject([{ labels: { changed: 'yes' } }]);
    expect(site.reportToParent('shop-1')?.state).toBe('RUNNING');
  },
);

test('a summary is incomplete until all nodes are merged (summary/mark-incomplete)', () => {
  const labelsOf = (name: string) =>
    Object.fromEntries(Array.from({ length: limits.labels }, (_, at) => [`label-${at}`, name]));
  const all = clusterOf(40, labelsOf).summaries();
  expect(all[0]).toMatchObject({ nodes: 0, isIncomplete: true });
  const complete = all.filter(({ isIncomplete }) => !isIncomplete);
  expect(new Set(complete.map(({ nodes }) => nodes))).toEqual(new Set([40]));
});
