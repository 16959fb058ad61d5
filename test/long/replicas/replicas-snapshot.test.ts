/** The leader is killed while it sends a large snapshot to a new replica; real processes. */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { serviceSchema } from '../../../src/core/model/spec/service.ts';
import { type Group, startGroup } from '../../rig/group.ts';

/** Of 250 kB each: 40 MB, more than the log keeps, so that a new replica needs the snapshot. */
const SCRIPTS = 160;
const MB = 1_000_000;
const NAMES = Array.from({ length: SCRIPTS }, (_, at) => `script-${at + 1}`);

let group: Group;
beforeAll(async () => {
  group = await startGroup({ voters: 3 });
  for (const name of NAMES) {
    const spec = {
      runtime: 'python',
      script: `# ${name}\n${'x = 1\n'.repeat(41_666)}`,
      replicas: 0,
    };
    const resource = serviceSchema.parse({
      apiVersion: 'tendril/v1',
      kind: 'Service',
      metadata: { name },
      spec,
    });
    // A busy machine may change its leader meanwhile.
    await group.site.until(
      `${name} is stored`,
      async () => {
        const leader = group.replica(await group.leader());
        return ['created', 'unchanged'].includes(await leader.apply(resource, undefined, 10_000));
      },
      60_000,
    );
  }
});
// No service has instances, and a list of all of them is larger than an answer may be.
afterAll(() => group?.site.abandon());

async function megabytesOf(directory: string): Promise<number> {
  const names = await readdir(directory).catch(() => []);
  const sizes = await Promise.all(
    names.map((name) =>
      stat(join(directory, name)).then(
        ({ size }) => size,
        () => 0,
      ),
    ),
  );
  return sizes.reduce((sum, size) => sum + size, 0) / MB;
}

test('a replica whose leader dies while sending a snapshot gets the rest from the next leader', async () => {
  const { site } = group;
  const leader = await group.leader();
  const log = join(site.directory, 'n4', 'log');
  const joining = group.join('n4', 'voter');
  joining.catch(() => undefined); // looked at below
  await site.until('some of it is there', async () => (await megabytesOf(log)) > 2, 20_000);
  const joiner = site.node('n4');
  joiner.freeze();
  expect(await megabytesOf(log), 'it was not in the midst of it').toBeLessThan(30);

  await site.node(leader).kill();
  const next = await group.leader(leader);
  const writers = group.writers(2);
  await writers.progress('the leader is dead, the joiner hangs');
  joiner.thaw();
  await site.until(
    'the joiner has everything',
    async () => (await group.view(next)).replicas.find(({ name }) => name === 'n4')?.behind === 0,
    30_000,
  );
  expect(await group.leader()).toBe(next);
  await site.node(leader).start();
  await joining;
  await writers.progress('all are there');
  expect(await group.faults(writers)).toEqual([]);
  // The new replica has all of the state.
  expect((await group.view('n4')).replicas.map(({ role }) => role)).toEqual([
    'voter',
    'voter',
    'voter',
    'voter',
  ]);
  for (const name of NAMES) expect((await group.replica('n4').service(name)).generation).toBe(1);
});
