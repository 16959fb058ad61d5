/** The output of a real container reaches the collector from a one-box site below a region. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';
import { TracedTree, WAIT_MS } from '../../rig/traced-tree.ts';
import { applyAt } from '../../rig/two-teams.ts';

let engine: DockerRig;
let tree: TracedTree;
beforeAll(async () => {
  engine = await startDockerRig();
  tree = await TracedTree.open({ env: { DOCKER_HOST: engine.dockerHost } });
});
afterAll(async () => {
  await tree?.close();
  await engine?.stop();
});

/** Prints `/say` whenever the test writes that file, and fails when it says so. */
const SCRIPT = `echo started; echo größe >&2
while sleep 0.1; do
  [ -s /say ] || continue
  text=$(cat /say); rm /say; echo "$text"
  [ "$text" = failing ] && exit 1
done`;

test('each line is exported once, across restarts of the site and of the container', async () => {
  const { collector, site, team } = tree;
  const image = 'tendril-test/exported:1';
  await engine.makeBusyboxImage(image);
  await tree.applyExporter({ signals: ['output'] });
  await tree.untilDescribed('shop', /^ +\(here\) +output/m);
  const spec = { image, command: ['sh', '-c', SCRIPT], placement: { site: 'eu' } };
  // The engine's runc is too old for a developer's container.
  const metadata = { name: 'till', namespace: team.namespace };
  await applyAt(site.api('root'), 'Service', metadata, { runtime: 'container', ...spec });
  const expected: string[] = [];
  const expectMore = async (...lines: string[]) => {
    expected.push(...lines);
    const isComplete = () => {
      // The engine reads stdout and stderr separately, so their order is open.
      expect(tree.linesOf('till').sort()).toEqual(expected.toSorted());
      return true;
    };
    await site.until('the collector has the lines', isComplete, WAIT_MS);
  };
  const say = async (command: string) => {
    const container = await engine.docker('ps', '-q', '--filter', `ancestor=${image}`);
    await engine.docker('exec', '-d', container, 'sh', '-c', `${command} > /next; mv /next /say`);
  };
  await expectMore('started', 'größe');
  expect(collector.logs.at(-1)?.resource).toMatchObject({
    'service.namespace': 'retail',
    'tendril.site': 'eu/shop',
  });
  // The engine splits a line into parts of 16 KiB.
  await say("head -c 40000 /dev/zero | tr '\\0' x");
  await expectMore('x'.repeat(16_384));
  await tree.untilDescribed('shop', /output +0 /);
  await site.node('shop').stop();
  await say('seq 3');
  await site.node('shop').start();
  await expectMore('1', '2', '3');
  await say('echo failing');
  await expectMore('failing', 'started', 'größe');
});
