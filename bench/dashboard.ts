/** The time until the dashboard shows its first view over a slow link (ADR 0036). */
import { measureFirstView, TestBrowser } from '../test/rig/browser.ts';
import { type Bench, figure } from './bench.ts';
import { withDeployment } from './with-deployment.ts';

const RUNS = 9;

export const dashboard: Bench = {
  run: () =>
    withDeployment({ clusters: { garching: 2 } }, async (deployment) => {
      await deployment.apply('root', 'web', { replicas: 2 });
      await deployment.running('root', 'web', 2);
      const target = await deployment.target('root');
      const browser = await TestBrowser.start();
      const visits = [];
      try {
        const page = await browser.open(target);
        while (visits.length < RUNS) visits.push(await measureFirstView(page));
      } finally {
        await browser.close();
      }
      return [
        figure(
          {
            name: 'first view at 10 Mbit/s and 50 ms, without a cache',
            unit: 'ms',
            goal: { atMost: 1_000 },
          },
          visits.map(({ tookMs }) => tookMs),
        ),
        figure(
          { name: 'transferred until then', unit: 'KB', goal: { atMost: 200 } },
          visits.map(({ bytes }) => bytes / 1_000),
        ),
      ];
    }),
};
