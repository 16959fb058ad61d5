/**
 * Neighbouring releases on the two ends of a link: the root and the nodes have one release, the
 * cluster between them the other.
 */
import { expect, test } from 'vitest';
import { startDeployment } from '../rig/deployment.ts';
import { previousProgram } from '../rig/previous-release.ts';

const SPEC = { command: ['sh', '-c', 'echo hello; exec sleep 1000000'] };

test.each([
  { previous: 'cluster', names: ['garching', 'root-1'] },
  { previous: 'root', names: ['root', 'garching-1'] },
])(
  'services start, scale and stop when the $previous has the previous release',
  async ({ names }) => {
    const program = await previousProgram();
    const deployment = await startDeployment({
      clusters: { garching: 1 },
      nodes: 1,
      program: (name) => (names.includes(name) ? program : undefined),
    });
    try {
      await deployment.apply('root', 'web', { ...SPEC, replicas: 2 });
      const two = await deployment.running('root', 'web', 2);
      expect(two.map(({ node }) => node).sort()).toEqual(['garching/garching-1', 'root-1']);
      for (const { id } of two)
        await deployment.until(
          `the output of ${id} arrives`,
          async () => (await deployment.output('root', id)) === 'hello\n',
          5_000,
        );
      // Each way has a process of the previous release, which must not ignore the option.
      for (const { id } of two)
        await expect(
          deployment.api('root').logs(id, { follow: false, timestamps: true }).next(),
        ).rejects.toThrow(/release without --since|request is not valid/);
      if (!names.includes('root')) {
        const exec = await deployment.cli('--context', 'root', 'exec', 'web', '--', 'true');
        expect(exec.stderr).toMatch(/has an older release; upgrade it first/);
      }
      const processes = deployment.instanceProcesses();

      await deployment.api('root').scale('web', 4);
      await deployment.running('root', 'web', 4);
      await deployment.api('root').scale('web', 2);
      expect(await deployment.running('root', 'web', 2)).toEqual(two);
      expect(deployment.instanceProcesses()).toEqual(processes);

      await deployment.remove('root', 'web');
      expect(deployment.instanceProcesses()).toEqual([]);
    } finally {
      await deployment.close();
    }
  },
);
