/** Guests as users declare them, through the command line of a root with one node. */
import { execFileSync } from 'node:child_process';
import { symlink, truncate, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { linuxGuest } from '../../rig/guests.ts';
import * as x86 from '../../rig/unikernels.ts';

const EXAMPLES = join(import.meta.dirname, '../../../examples');

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ nodes: 1 });
});
afterAll(() => site?.close());

const tendril = (...words: readonly string[]) => site.cli('--context', 'root', ...words);

async function write(name: string, contents: string | Buffer): Promise<string> {
  const path = join(site.directory, name);
  await writeFile(path, contents);
  return path;
}

test('the example builds a guest that answers', async () => {
  // With the kernel in its place, the script downloads nothing.
  const { kernel } = linuxGuest(join(site.directory, 'initrd'));
  await symlink(dirname(kernel), join(site.directory, 'guest-kernel'));
  execFileSync('sh', [join(EXAMPLES, 'vm/build.sh')], { cwd: site.directory, stdio: 'pipe' });
  await tendril('artifact', 'put', 'linux', kernel);
  await tendril('artifact', 'put', 'web-initrd', join(site.directory, 'initrd'));
  await tendril('apply', '-f', join(EXAMPLES, 'vm/web.yaml'));
  const [instance] = await site.running('root', 'web-vm', 1, 90_000);
  const answer = await fetch(`http://127.0.0.1:${instance?.endpoints[0]?.port}`);
  expect(await answer.text()).toBe('Hello from a virtual machine\n');
  expect((await tendril('exec', 'web-vm', '--', 'id')).stderr).toMatch(/vm cannot run commands/);
  await site.remove('root', 'web-vm');
});

test("edgeIO's file runs a unikernel", async () => {
  const { awaitPowerButton, enablePowerButton, powerOff, print, unikernel } = x86;
  const image = unikernel(enablePowerButton, print('hello\n'), awaitPowerButton, powerOff);
  await tendril('artifact', 'put', 'hello-unikernel', await write('hello', image));
  await tendril('apply', '-f', join(EXAMPLES, 'edgeio-unikernel.yaml'));
  const [instance] = await site.running('root', 'hello-unikernel', 1);
  const output = () => site.output('root', instance?.id ?? '');
  await site.until('it has printed', async () => (await output()) === 'hello\n', 30_000);
});

test('a task ends with the exit code of its guest', async () => {
  const image = x86.unikernel(x86.print('no such table\n'), x86.exit(3));
  await tendril('artifact', 'put', 'report', await write('report', image));
  const spec = { runtime: 'vm', kernel: 'report' };
  const task = { apiVersion: 'tendril/v1', kind: 'Task', metadata: { name: 'report' }, spec };
  await tendril('apply', '-f', await write('report.yaml', JSON.stringify(task)));
  expect(await tendril('task', 'submit', 'report', '--follow')).toMatchObject({
    exitCode: 3,
    stdout: 'no such table\n',
  });
});

test('a raw disk of 100 GB is refused before it is sent', async () => {
  const disk = await write('disk', '');
  await truncate(disk, 100e9);
  expect((await tendril('artifact', 'put', 'disk', disk)).stderr).toMatch(/64 ?Gi/);
});
