/** A worn-out card has damaged the documents that a node keeps as copies (ADR 0007). */
import { execFile } from 'node:child_process';
import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { PROGRAM } from '../../rig/tendril-process.ts';

const COPIES = ['assignments.json', 'labels.json', 'contents.json', 'devices.json'];

let fleet: Deployment;
beforeAll(async () => {
  fleet = await startDeployment({ nodes: 1, rootWorks: true });
});
afterAll(() => fleet?.close());

const pathOf = (node: string, name: string) => join(fleet.node(node).directory, 'documents', name);
const onNode = (node: string) => ({ placement: { node }, disconnect: { lostAfter: '1h' } });
const processesOn = (node: string) => fleet.instanceProcesses([fleet.node(node)]);
const hasLogged = (node: string, text: string) =>
  fleet.node(node).log.some(({ msg }) => msg.includes(text));

async function damage(node: string, content: string): Promise<void> {
  await fleet.node(node).kill();
  for (const name of COPIES) await writeFile(pathOf(node, name), content);
}

test.each([
  ['a worker', 'root-1'],
  ['a box that is its own orchestrator', 'root'],
])('agent/damage-stops-nothing: %s keeps its instances and its labels', async (_, node) => {
  expect(await fleet.cli('--context', 'root', 'node', 'label', node, 'door=north')).toMatchObject({
    exitCode: 0,
  });
  await fleet.apply('root', `till-${node}`, onNode(node));
  await fleet.running('root', `till-${node}`, 1);
  const before = processesOn(node);
  await damage(node, '{"epo');
  await fleet.node(node).start();

  await fleet.apply('root', `scale-${node}`, onNode(node));
  await fleet.running('root', `scale-${node}`, 1);
  expect(await fleet.running('root', `till-${node}`, 1)).toMatchObject([{ restarts: 0 }]);
  expect(processesOn(node)).toEqual(expect.arrayContaining(before));
  expect(await readFile(pathOf(node, 'assignments.json.damaged'), 'utf8')).toBe('{"epo');
  expect(await readFile(pathOf(node, 'labels.json'), 'utf8')).toContain('north');
});

test('agent/damage-stops-nothing: also without a parent, and across a second crash', async () => {
  const worker = fleet.node('root-1');
  const before = processesOn('root-1');
  await fleet.root.kill();
  await damage('root-1', '');
  const failedStart = worker.start().catch(() => undefined);
  await fleet.until('the worker waits', () => hasLogged('root-1', 'waiting for the orch'), 30_000);
  await worker.kill();
  await failedStart;
  await Promise.all([worker.start(), fleet.root.start()]);
  await fleet.running('root', 'till-root-1', 1);
  expect(processesOn('root-1')).toEqual(before);
});

test('a worker recovers from a power cut that has emptied every file but the spares', async () => {
  const worker = fleet.node('root-1');
  await fleet.apply('root', 'label-printer', {
    ...onNode('root-1'),
    command: ['sh', '-c', 'exec busybox httpd -f -p $PORT'],
    ports: [{ name: 'raw', reach: 'services' }],
    uses: [{ service: 'label-printer' }],
  });
  await fleet.running('root', 'label-printer', 1);
  await worker.powerCut();
  const entries = await readdir(worker.directory, { recursive: true, withFileTypes: true });
  for (const entry of entries)
    if (entry.isFile() && !entry.name.endsWith('.spare'))
      await writeFile(join(entry.parentPath, entry.name), '');
  await worker.start();

  await fleet.until('the instances run again', () => worker.instances().length >= 3, 60_000);
  await fleet.running('root', 'label-printer', 1);
  const restored = worker.log.filter(({ msg }) => msg.includes('has been restored'));
  expect(restored.map(({ document }) => document).sort()).toEqual([
    'format.json',
    'member-key.pem',
    'member.pem',
    'network-rules.json',
    'node.json',
    'parent-ca.pem',
    'used-services.json',
  ]);
}, 120_000);

test.each([
  [
    'member.pem',
    'member.pem',
    (path: string) => Promise.all([writeFile(path, ''), writeFile(`${path}.spare`, '')]),
  ],
  // This fails when the listeners of the node are already open.
  ['assignments.json', 'EISDIR', (path: string) => mkdir(path)],
])('a node that cannot read %s exits', async (name, problem, replace) => {
  const worker = fleet.node('root-1');
  await worker.kill();
  const path = pathOf('root-1', name);
  await rename(path, `${path}.good`);
  await replace(path);
  const words = [PROGRAM, 'up', '--data-dir', worker.directory];
  const start = promisify(execFile)(process.execPath, words, { env: fleet.env, timeout: 60_000 });
  await expect(start).rejects.toMatchObject({
    killed: false,
    stderr: expect.stringContaining(problem),
  });
  await rm(path, { recursive: true });
  await rename(`${path}.good`, path);
  await worker.start();
});
