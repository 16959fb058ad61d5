/** A Git source and its encrypted values outlast a leader, a key rotation and a restore. */
import { rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { GitServer, sendPushEvent } from '../../rig/git-server.ts';
import { applicationFiles, GitTeam, teamManifest } from '../../rig/git-team.ts';
import { type GroupOptions, startGroup } from '../../rig/group.ts';

const OPTIONS = { timeout: 600_000 };

async function startShop(options: GroupOptions) {
  const server = await GitServer.start();
  onTestFinished(() => server.close());
  const group = await startGroup(options);
  onTestFinished(() => group.site.abandon(), 60_000);
  const team = new GitTeam(group.site, server);
  await team.create();
  const repository = server.createRepository('shop');
  const secret = teamManifest('Secret', 'words', {
    data: { WORD: await team.encrypt('shop', 'sesame') },
  });
  const commit = (subject: string) => {
    const files = applicationFiles('shop', `echo ${subject} $WORD`, {
      secrets: [{ name: 'words' }],
    });
    return repository.commit(subject, { ...files, 'words.yaml': secret });
  };
  commit('one');
  await team.declare('shop', repository.url, { drift: 'revert' });
  await team.untilWorked('shop', 1);
  return { commit, group, team };
}

test('a follower takes the webhook, and a new leader keeps a rollback', OPTIONS, async () => {
  const { commit, group, team } = await startShop({ voters: 3 });
  const leader = await group.leader();
  team.at = leader === 'n2' ? 'n3' : 'n2';
  commit('two');
  expect(await sendPushEvent(await group.site.target(team.at), 'shop.team')).toBe(200);
  await team.untilWorked('shop', 2);
  await team.run('rollback shop');
  await group.site.node(leader).kill();
  team.at = await group.leader(leader);
  await team.sync('shop', { state: 'rolled-back', version: 2 });
  const id = commit('three');
  await team.sync('shop', { state: 'synced', version: 3, commit: { id } });
});

test('an encrypted value works after a rotation and a restore', OPTIONS, async () => {
  const { commit, group, team } = await startShop({});
  const { root } = group.site;
  const key = await team.run('secret public-key');
  await team.run('authority rotate');
  await expect.poll(() => team.run('secret public-key'), { timeout: 60_000 }).not.toBe(key);
  await team.run('backup setup --key recovery.key');
  await team.run('backup root.age');
  await root.kill();
  rmSync(root.directory, { recursive: true });
  await team.run(`restore root.age --key recovery.key --data-dir ${root.directory}`);
  const id = commit('two');
  await root.start();
  const accept = async () =>
    team.run(/restore accept \w+/.exec(await team.run('restore diff'))?.[0] ?? '');
  await group.site.until('the restore is accepted', accept, 60_000);
  await team.until(() => team.source('shop'), { state: 'synced', version: 2, commit: { id } });
  await expect.poll(() => team.run('logs shop'), { timeout: 60_000 }).toContain('two sesame');
});
