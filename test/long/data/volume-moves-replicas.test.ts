/** Moves a volume between three replicas, which are also the nodes, in both leadership modes. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { listMoves } from '../../../src/services/volume-moves/cli/follow-moves.ts';
import { type Group, startGroup } from '../../rig/group.ts';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const BOUND_MS = 90_000;

describe.each(['on-demand', 'standing'])('with %s leadership', (mode) => {
  let group: Group;
  const fileOn = (node: string) => join(group.site.node(node).directory, 'volumes/db/data/sales');

  async function findInstance() {
    const [{ id = '', node = '' } = {}] = await group.site.running('n3', 'db', 1, BOUND_MS);
    return { id, node };
  }

  async function moveTo(target: string, through: string): Promise<void> {
    const { id } = await findInstance();
    const run = await group.site.cli('--context', through, 'migrate', id, '--to', target);
    expect(run.exitCode, run.stderr).toBe(0);
    expect(run.stdout).toContain('volume/db/data moved');
    const holders = () => group.names.filter((node) => existsSync(fileOn(node)));
    await expect.poll(holders, { timeout: BOUND_MS }).toEqual([target]);
    expect(readFileSync(fileOn(target), 'utf8')).toBe('sold');
  }

  beforeAll(async () => {
    const flags = (name: string) => (name === 'root' ? ['--leadership', mode] : []);
    group = await startGroup({ flags });
    await group.run('db', { volumes: [{ name: 'data', path: 'data' }] });
    writeFileSync(fileOn('root'), 'sold');
    for (const name of ['n2', 'n3']) await group.join(name, 'voter');
  });

  afterAll(() => group?.close());

  test('each replica is once the source, the target and the one that is asked', async () => {
    await moveTo('n2', 'n3');
    await moveTo('n3', 'root');
    await moveTo('root', 'n2');
  });

  test('the copy continues after its coordinator is killed', async () => {
    const interrupt = async () => {
      const isCopying = async () =>
        (await listMoves(group.site.api('n3'))).at(-1)?.phase === 'copying';
      await group.site.until('the copy begins', isCopying, BOUND_MS);
      const leader = group.site.node(await group.leader());
      await leader.kill();
      await leader.start();
    };
    await Promise.all([moveTo('n2', 'n3'), interrupt()]);
  });
});
