/** Boxes that start from one image, on loopback. The times leave out the system's boot. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { addImageBox, declareSerials } from '../test/rig/image-boxes.ts';
import { type Bench, figure, timeOf } from './bench.ts';
import { withDeployment } from './with-deployment.ts';

const WAIT_MS = 120_000;

export const enrol: Bench = {
  run: ({ isQuick, logProgress }) =>
    withDeployment({}, async (edge) => {
      const names = Array.from({ length: isQuick ? 2 : 20 }, (_, index) => `shop-${index + 1}`);
      const { token } = await edge.api('root').createToken({ role: 'enrol' });
      writeFileSync(join(edge.directory, 'image-token'), token);
      await declareSerials(edge, Object.fromEntries(names.map((name) => [name, `sn-${name}`])));
      await edge.apply('root', 'till', { replicas: 'per-site' });
      const countRunning = async () => (await edge.api('root').service('till')).running;
      const seconds: number[] = [];
      for (const name of names) {
        logProgress(`starting ${name}`);
        const box = await addImageBox(edge, name, `sn-${name}`);
        const tookMs = await timeOf(async () => {
          await box.start();
          await edge.until(
            `${name} runs`,
            async () => (await countRunning()) > seconds.length,
            WAIT_MS,
          );
        });
        seconds.push(tookMs / 1_000);
      }
      const running = await countRunning();
      // The boxes have no context, with which a regular shutdown would delete their services.
      await edge.abandon();
      return [
        figure(
          { name: "first start until the site's service runs", unit: 's', goal: { atMost: 15 } },
          seconds,
        ),
        figure({ name: 'sites after one apply', unit: 'sites', goal: { atLeast: names.length } }, [
          running,
        ]),
      ];
    }),
};
