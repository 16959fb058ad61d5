/** A unikernel moves between the nodes of a cluster while it runs (ADR 0032). */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { pause, print, repeat, unikernel } from '../../rig/unikernels.ts';

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ clusters: { garching: 2 } });
});
afterAll(() => site?.close());

test('a guest continues on another node without a boot', async () => {
  const kernel = join(site.directory, 'kernel');
  const ticks = repeat(1_000_000, Buffer.concat([pause, print('tick\n')]));
  await writeFile(kernel, unikernel(print('booted\n'), ticks));
  const tendril = (...words: readonly string[]) => site.cli('--context', 'root', ...words);
  await tendril('artifact', 'put', 'ticker', kernel);
  const spec = { runtime: 'vm', kernel: 'ticker', resources: { memory: '32Mi' }, stopGrace: 0 };
  const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'vm' }, spec };
  await site.api('root').apply([manifest as never], { dryRun: false });
  const [first] = await site.running('root', 'vm', 1, 60_000);
  const ticksOf = (id: string) =>
    site.until(
      `${id} ticks`,
      async () => {
        const output = await site.output('root', id);
        return output.includes('tick\n') && output;
      },
      60_000,
    );
  expect(await ticksOf('vm-1')).toContain('booted');

  const [from, to] = first?.node.endsWith('1') ? ['1', '2'] : ['2', '1'];
  const target = `garching/garching-${to}`;
  const { stderr, stdout } = await tendril('migrate', 'vm-1', '--to', target, '--live');
  expect(stdout, stderr).toMatch(
    new RegExp(`^instance/vm-1 is now running as vm-2 on ${target}; it was paused for \\d+ ms\n$`),
  );
  expect(site.node(`garching-${from}`).instances()).toEqual([]); // migration/source-exits-first
  expect(await ticksOf('vm-2')).not.toContain('booted');
});
