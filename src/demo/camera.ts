/**
 * `--example camera`: object detection runs on a node with a camera, and fails over to a second one
 * (edgeIO, section 2.4; examples/camera/).
 */
import { dataDirectoryOf, startWorker } from './edge.ts';
import { type DemoExample, type ExampleStage, untilInstances } from './example.ts';
import type { DemoSite } from './plan.ts';
import { killNode } from './processes.ts';
import { ask, urlOf } from './services.ts';
import { requireCommand, type Simulator } from './simulator.ts';

/** The same as in detector.yaml. */
const PYTHON = '/usr/bin/python3';
const DEPOT: DemoSite = { cluster: 'depot', position: '48.2489,11.6510', nodes: ['office'] };
const [FIRST, SECOND] = ['belt-1', 'belt-2'] as const;

interface CameraStage extends ExampleStage {
  readonly cameras: Simulator;
}

export const camera: DemoExample = {
  summary: 'object detection fails over between two cameras (needs OpenCV)',
  sites: [DEPOT],
  prepare: () =>
    requireCommand(
      [PYTHON, '-s', '-c', 'import cv2'],
      `OpenCV for ${PYTHON}\n  On Debian or Ubuntu: sudo apt-get install python3-opencv`,
    ),
  async run(stage) {
    const cameras = stage.simulate([PYTHON, 'camera/cameras.py']);
    await Promise.all(
      [FIRST, SECOND].map((name) => {
        const flags = ['--device', `belt-camera=${deviceOf(stage, name)}`];
        return startWorker(stage.edge, DEPOT, { name, flags }, stage.signal);
      }),
    );
    for (const step of [deployDetector, plugIn, unplug, cutPower]) {
      await step({ ...stage, cameras });
      await stage.pause();
    }
  },
  commands: [
    'tendril logs detector',
    `tendril describe node depot/${FIRST}    # its camera`,
    'tendril --site depot events    # both failovers',
  ],
};

async function deployDetector(stage: CameraStage): Promise<void> {
  stage.say(`
1. A depot counts the parcels on a conveyor belt with OpenCV. The detector asks
   for a camera, which none of the depot's three nodes has yet.`);
  await stage.tendril('artifact', 'put', 'detect', 'examples/camera/detect.py');
  await stage.tendril('apply', '-f', 'examples/camera/detector.yaml');
  const { reason } = await untilInstances(stage, 'detector', 'it waits for a camera', (all) =>
    all.find((one) => one.reason.includes('belt-camera')),
  );
  stage.say(`The detector waits: ${reason}`);
}

async function plugIn(stage: CameraStage): Promise<void> {
  stage.say(`
2. A camera is plugged into the node ${FIRST}, so the detector starts there.
   The camera is simulated: it is a device file that sends generated frames.`);
  await stage.cameras.call({ plug: deviceOf(stage, FIRST) });
  await countParcels(stage, FIRST, 3);
}

async function unplug(stage: CameraStage): Promise<void> {
  stage.say(`
3. The node ${SECOND} gets a camera too, and the first camera is unplugged.
   The detector moves to ${SECOND}, and not to the office, which has no camera.`);
  await stage.cameras.call({ plug: deviceOf(stage, SECOND) });
  await stage.cameras.call({ unplug: deviceOf(stage, FIRST) });
  await countParcels(stage, SECOND, 5);
}

async function cutPower(stage: CameraStage): Promise<void> {
  const { directory } = stage.edge;
  stage.say(`\n4. The first camera is plugged in again, and ${SECOND} is killed.`);
  await stage.cameras.call({ plug: deviceOf(stage, FIRST) });
  await killNode(directory, dataDirectoryOf(directory, `${DEPOT.cluster}/${SECOND}`));
  await countParcels(stage, FIRST, 4);
}

/** Puts parcels on the belt, and waits until a detector on the node has counted them. */
async function countParcels(stage: CameraStage, name: string, parcels: number): Promise<void> {
  const startedMs = performance.now();
  await stage.cameras.call({ parcels });
  const [node, count] = [`${DEPOT.cluster}/${name}`, `${parcels} parcels`];
  const expected = `${node} sees ${count}`;
  const endpoint = await untilInstances(stage, 'detector', expected, async (all) => {
    const instance = all.find((one) => one.node === node && one.ready);
    return instance && (await ask(instance)) === count ? instance.endpoints[0] : undefined;
  });
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
  stage.say(`After ${seconds} s, ${expected}: ${urlOf(endpoint)}frame.jpg`);
}

function deviceOf({ edge }: ExampleStage, node: string): string {
  return `${edge.directory}/${node}.camera`;
}
