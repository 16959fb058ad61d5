/** The output of a run stays readable after the run was cancelled. */
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../../rig/deployment.ts';

test('a cancelled run has output, at a site and at the root', { timeout: 300_000 }, async () => {
  const edge = await startDeployment({ rootWorks: true });
  onTestFinished(() => edge.close());
  const ulm = await edge.addOrchestrator('ulm', 'root', true);
  const tendril = (words: string) => edge.cli('--context', 'root', ...words.split(' '));
  const runs = { each: { parallel: 'per-site' }, one: { select: 'site=ulm' } } as const;
  for (const [id, rules] of Object.entries(runs)) {
    const command = ['sh', '-c', 'echo at $NODE; exec sleep 600'];
    const spec = { runtime: 'process' as const, command, env: { NODE: `\${node.name}` }, ...rules };
    await edge.api('root').runs.submit([{ id, name: id, spec }]);
    const sites = id === 'each' ? ['root', 'ulm'] : ['ulm'];
    const haveBegun = () => sites.every((site) => edge.node(site).instances().length > 0);
    await edge.until('the parts begin', haveBegun, 60_000);
    expect((await tendril(`task cancel ${id}`)).exitCode).toBe(0);
    await edge.until('ulm stops its part', () => ulm.instances().length === 0, 60_000);
    for (const [part, site] of sites.entries()) {
      const logs = await tendril(`task logs ${id} --part ${part}`);
      expect.soft(logs).toMatchObject({ stderr: '', stdout: `at ${site}\n` });
    }
  }
});
