/**
 * Two of three voters are lost for good: instances keep running, and an operator lets the last
 * voter continue alone; real processes.
 */
import { rm } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Group, startGroup } from '../rig/group.ts';

const LAST = 'n2';
let group: Group;
beforeAll(async () => {
  group = await startGroup({ voters: 3 });
});
afterAll(() => group?.close());

test('without a majority instances keep running; after recovery by hand the group grows again, without its former members', async () => {
  const { site } = group;
  const last = site.node(LAST);
  const recover = (...words: string[]) =>
    site.cli('recover', '--data-dir', last.directory, ...words);
  const steady = await group.run('steady', { placement: { node: LAST } });
  const writers = group.writers(2);
  await writers.progress('at first');
  const acknowledged = await writers.stop();
  const processes = last.instances();
  await site.until(
    'every voter signs',
    () => last.log.some(({ msg }) => String(msg).includes('now has the CA key')),
    10_000,
  );

  await site.node('root').powerCut();
  await rm(site.node('root').directory, { recursive: true });
  await site.node('n3').kill(); // its disk turns up again, later
  await group.isAlone(LAST);
  await expect(group.replica(LAST).service('steady')).rejects.toMatchObject({ code: 'no_quorum' });
  const status = await site.cli('--context', LAST, 'status');
  expect(status.exitCode).toBe(1);
  expect(status.stdout).toContain(
    'no quorum, so nothing can be changed now; instances keep running',
  );
  expect(last.instances()).toEqual(processes);

  // Recovery needs a stopped replica and a confirmation. Without it, the command only reports.
  expect((await recover('--confirm', LAST)).stderr).toContain(
    'Another tendril process is using this data directory',
  );
  await last.stop();
  const told = await recover();
  expect(told.exitCode).toBe(1);
  expect(told.stdout).toMatch(
    /n2 has the log up to entry \d+\. Its replicas: .*\nIt would continue alone, without .*n3/,
  );
  expect((await recover('--confirm', 'root')).stderr).toContain(
    'this data directory belongs to n2',
  );
  expect(await recover()).toEqual(told);
  await last.start();
  // It answers what it can without a quorum.
  expect(await group.view(LAST)).toMatchObject({ quorum: false, leader: null });
  await expect(group.replica(LAST).service('steady')).rejects.toMatchObject({ code: 'no_quorum' });
  await last.stop();
  const done = await recover('--confirm', LAST);
  expect([done.exitCode, done.stderr]).toEqual([0, '']);
  expect((await recover()).stdout).toContain('there is nothing to recover from');
  await last.start();

  const { term, replicas } = await group.view(LAST);
  expect(replicas.map(({ name, leads }) => [name, leads])).toEqual([[LAST, true]]);
  const events = (await site.cli('--context', LAST, 'events')).stdout;
  expect(events).toMatch(
    /warning +orchestrator +recovered manually: n2 continues alone, without .*n3/,
  );
  for (const [service, generation] of acknowledged)
    expect((await group.replica(LAST).service(service)).generation).toBe(generation);
  expect(await site.running(LAST, 'steady', 1)).toMatchObject([{ id: steady.id, restarts: 0 }]);
  expect(last.instances()).toEqual(processes);

  // A former member is refused, and logs the reason.
  await site.node('n3').start();
  const isTold = () =>
    site
      .node('n3')
      .log.some(({ reason }) => String(reason).includes('the group was recovered without it'));
  await site.until('it reads that the group went on without it', isTold, 10_000);
  expect((await group.view(LAST)).term).toBe(term);
  await site.node('n3').stop();

  await group.forget('root');
  await group.forget('n3');
  await group.join('n4', 'voter');
  await group.join('n5', 'voter');
  const anew = group.writers(2);
  await anew.progress('three voters again');
  await last.kill();
  await anew.progress('any of them may be lost again');
  await last.start();
  await group.settled();
  expect(await group.faults(anew)).toEqual([]);
  expect(last.instances()).toEqual(processes);
});
