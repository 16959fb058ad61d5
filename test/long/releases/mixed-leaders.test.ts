/** Leaders of neighbouring releases take over from each other. */
import { expect, test } from 'vitest';
import { startGroup } from '../../rig/group.ts';
import { useNextRelease } from '../../rig/next-release.ts';
import { PROGRAM } from '../../rig/tendril-process.ts';

const next = useNextRelease();

test('leaders take over from each other: the next protocol and this checkout', async () => {
  const group = await startGroup({
    voters: 3,
    program: (name) => (name === 'root' ? next.program : PROGRAM),
  });
  try {
    const { site } = group;
    const writers = group.writers(2);
    // On a busy machine, another replica may have taken the lead.
    for (let leader = await group.leader(); leader !== 'root';) {
      await site.node(leader).kill();
      const successor = await group.leader(leader);
      await site.node(leader).start();
      leader = successor;
    }
    await group.run('first');
    await writers.progress('a newer leader');

    await site.root.kill();
    await group.run('second');
    const processes = site.instanceProcesses();
    expect(await group.leader()).not.toBe('root');
    await writers.progress('an older leader');

    await site.root.start();
    await group.settled();
    await writers.progress('all three');
    expect(await group.faults(writers)).toEqual([]);
    expect(processes).toHaveLength(2);
    expect(site.instanceProcesses()).toEqual(processes);
    const api = site.api(await group.leader());
    expect(await api.verifyDecisions()).toMatchObject({ ok: true, records: 2 });
  } finally {
    await group.close();
  }
});
