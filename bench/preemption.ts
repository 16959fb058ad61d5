/** Preemption: how long an urgent service takes to run at a site whose only node is full. */
import { type BenchContext, type Figure, figure, timeOf } from './bench.ts';
import { withDeployment } from './with-deployment.ts';

const RUNS = 10;
const WHOLE_NODE = { cpu: 1, memory: '32Mi' };
const NAMESPACE = `apiVersion: tendril/v1
kind: Namespace
metadata: { name: default }
spec: { maxPriority: 1 }
`;

export const preemption = {
  run: ({ isQuick, logProgress }: BenchContext): Promise<readonly Figure[]> =>
    withDeployment({ clusters: { shop: 1 }, cpu: '1' }, async (deployment) => {
      const allow = ['--context', 'root', 'apply', '-f', '-'];
      const { exitCode, stderr } = await deployment.cliWithInput(NAMESPACE, ...allow);
      if (exitCode !== 0) throw new Error(stderr);
      const start = async (name: string, priority: number) => {
        await deployment.apply('root', name, { priority, resources: WHOLE_NODE });
        await deployment.running('root', name, 1);
      };
      const [free, full]: [number[], number[]] = [[], []];
      const runs = isQuick ? 2 : RUNS;
      for (let run = 1; run <= runs; run += 1) {
        logProgress(`run ${run} of ${runs}`);
        free.push(await timeOf(() => start('victim', 0)));
        full.push(await timeOf(() => start('urgent', 1)));
        for (const name of ['victim', 'urgent']) await deployment.remove('root', name);
      }
      // The victim exits at once, so the goal of its stop plus one second leaves one second.
      const goal = { atMost: 1_000 };
      return [
        figure(
          { name: 'preemption: from apply until an urgent instance runs', unit: 'ms', goal },
          full,
        ),
        figure({ name: 'the same on a free node', unit: 'ms' }, free),
      ];
    }),
};
