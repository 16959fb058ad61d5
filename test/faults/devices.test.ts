/**
 * A device through root, cluster and node. test/long/runtimes/devices.test.ts has tasks and
 * containers.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { DeviceFiles } from '../rig/device-files.ts';

const files = new DeviceFiles();
const camera = files.pathOf('camera');
let site: Deployment;

beforeAll(async () => {
  site = await startDeployment({
    clusters: { gate: 1 },
    flags: (name) => (name === 'gate-1' ? ['--device', `lens=${camera}`] : []),
  });
});

afterAll(async () => {
  await site?.close();
  files.close();
});

function applyReader(name: string, version: string, devices?: Record<string, number>) {
  const script = `head -c 1 ${camera} > /dev/null && echo "${version} reads $DEVICE_LENS"; sleep 9999`;
  return site.apply('root', name, { command: ['sh', '-c', script], resources: { devices } });
}

async function printed(service: string, text: string): Promise<void> {
  const hasPrinted = async () => {
    const [instance] = await site.api('root').instances(service);
    if (instance?.state !== 'RUNNING') return false;
    return (await site.output('root', instance.id).catch(() => '')).includes(text);
  };
  await site.until(`${service} prints "${text}"`, hasPrinted, 30_000);
}

async function waits(service: string, reason: string): Promise<void> {
  const isWaiting = async () =>
    (await site.api('root').instances(service))[0]?.reason.includes(reason);
  await site.until(`${service} waits: ${reason}`, isWaiting, 30_000);
}

test('the only camera serves one instance at a time, from plugging in to the last deletion', async () => {
  await applyReader('first', 'v1', { lens: 1 });
  await waits('first', 'gate has no device lens on any node');
  files.plug('camera');
  await printed('first', `v1 reads ${camera}`);

  await applyReader('first', 'v2', { lens: 1 });
  await printed('first', 'v2 reads');

  await applyReader('stranger', 'stranger');
  await applyReader('second', 'second', { lens: 1 });
  await printed('stranger', 'Permission denied');
  await waits('second', 'gate has no free device lens on any node');
  const { stdout } = await site.cli('--context', 'root', 'describe', 'node', 'gate/gate-1');
  expect(stdout).toContain('lens: 0 free of 1');
  expect(stdout).toMatch(new RegExp(`lens +${camera} +first-\\d`));

  await site.remove('root', 'first');
  await printed('second', 'second reads');
  await site.remove('root', 'second');
  expect(files.accessOf('camera')).toBe('0:600');
});
