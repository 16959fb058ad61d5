/** Leaders of neighbouring releases take over from each other. */
import { expect, test } from 'vitest';
import { useEarlierRelease } from '../../rig/earlier-release.ts';
import { startGroup } from '../../rig/group.ts';
import { useNextRelease } from '../../rig/next-release.ts';
import { PROGRAM } from '../../rig/tendril-process.ts';

const earlier = useEarlierRelease();
const next = useNextRelease();
const current = { program: PROGRAM };

test.each([
  ['this checkout and the released program', current, earlier],
  ['the next protocol and this checkout', next, current],
])('leaders take over from each other: %s', async (_, newer, older) => {
  const group = await startGroup({
    voters: 3,
    program: (name) => (name === 'root' ? newer : older).program,
  });
  try {
    const { site } = group;
    const writers = group.writers(2);
    // On a busy machine, another replica may have taken the lead.
    for (let leader = await group.leader(); leader !== 'root'; ) {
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
