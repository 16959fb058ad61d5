/** The migration on the disks that release 0.1.0 has written (test/compatibility/README.md). */
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { openDataDirectory } from '../adapters/file-store/data-directory.ts';
import { FileStore } from '../adapters/file-store/store.ts';
import { LevelRaftStorage } from '../adapters/level/raft-storage.ts';
import { systemClock } from '../adapters/system-clock/clock.ts';
import { must } from '../core/base/assert.ts';
import { assertState } from '../core/orchestrator/state/state.ts';
import { encodeMembership, type Replica } from '../core/raft/membership.ts';
import type { RaftEntry } from '../core/raft/messages.ts';
import { silentLogger } from '../ports/logger.ts';
import { logFolderOf } from '../server/replica/log.ts';
import { lastIndexIn } from '../server/replica/recover.ts';
import { readLog, restoreState } from '../server/replica/restore-state.ts';
import { readProfile } from '../server/up/profile.ts';
import { readStoredDecisions } from '../services/scheduling/node/stored-decisions.ts';
import { migrateDirectory } from './migrate-directory.ts';

const RECORDED = join(import.meta.dirname, '../../test/formats/golden/recorded');

/** Returns the data directory, with only the files that the migration reads. */
function unpack(fixture = 'steady', node = 'ulm'): string {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-migration-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const archive = join(RECORDED, `${fixture}-0.1.0.tar.gz`);
  const names = ['log', 'documents/node.json', 'format.json'].map((name) => `${node}/${name}`);
  execFileSync('tar', ['-xzf', archive, '--no-same-owner', '-C', folder, ...names]);
  return join(folder, node);
}

async function start(path: string, isOnTrial = false, onStep = () => {}): Promise<void> {
  const directory = await openDataDirectory(path);
  try {
    const profile = must(await readProfile(new FileStore(join(path, 'documents'))), 'a profile');
    const components = { clock: systemClock, logger: { ...silentLogger, debug: onStep } };
    if (directory.migration) await migrateDirectory(components, { directory, profile, isOnTrial });
  } finally {
    await directory.release();
  }
}

async function append(log: string, kind: RaftEntry['kind'], data: Uint8Array): Promise<void> {
  const storage = new LevelRaftStorage(log);
  const restored = await storage.load();
  const { hard } = restored;
  await storage.persist(hard, [{ index: lastIndexIn(restored) + 1, term: hard.term, kind, data }]);
  await storage.close();
}

/** A change that shows in the state as `parentUrls`. */
const mark = (log: string, url: string) =>
  append(
    log,
    'data',
    Buffer.from(JSON.stringify({ atMs: 0, command: { type: 'parentUrls', urls: [url] } })),
  );

const stateIn = async (path: string) => restoreState(await readLog(logFolderOf(path)));
const formatOf = (path: string) => JSON.parse(readFileSync(join(path, 'format.json'), 'utf8'));
const filesOf = (log: string) =>
  readdirSync(log).map((name) => [name, readFileSync(join(log, name), 'base64')]);

test.each([
  ['steady', 'root', 3],
  ['steady', 'ulm', 3],
  ['held', 'graz', 1],
  ['region', 'south', 1],
])('%s: the log of %s becomes a snapshot with the ids of its data', async (fixture, node, ids) => {
  const path = unpack(fixture, node);
  const decisions = (await readStoredDecisions(path)).list(100);
  await start(path);
  expect(formatOf(path)).toEqual({ format: 5 });
  const log = await readLog(join(path, 'log'));
  expect([log.entries, Object.keys(JSON.parse(log.snapshot ?? ''))]).toEqual([
    [],
    expect.arrayContaining(['data']),
  ]);
  const state = await restoreState(log);
  assertState(state);
  expect(state.volumes.all().filter(({ id }) => id).length).toBeGreaterThanOrEqual(ids);
  expect(decisions).not.toEqual([]);
  expect((await readStoredDecisions(path)).list(100)).toEqual(decisions);
  expect(state.decisions.verify(state.firstEpoch).ok).toBe(true);
});

test('conversion/trial-keeps-original: a confirmed trial keeps its changes', async () => {
  const path = unpack();
  const original = filesOf(join(path, 'log'));
  await start(path, true);
  await mark(logFolderOf(path), 'on trial');
  expect([formatOf(path), filesOf(join(path, 'log'))]).toEqual([{ format: 4 }, original]);
  await start(path);
  expect((await stateIn(path)).parentUrls).toEqual(['on trial']);
});

test.each([true, false])(
  'conversion/trial-keeps-original: the copy of a failed trial is not used; on trial: %s',
  async (isOnTrial) => {
    const path = unpack();
    await start(path, true);
    await mark(logFolderOf(path), 'on trial');
    await mark(join(path, 'log'), 'afterwards');
    await start(path, isOnTrial);
    expect((await stateIn(path)).parentUrls).toEqual(['afterwards']);
  },
);

test.each(['no trial', 'a confirmed trial', 'a failed trial'])(
  'conversion/survives-power-cut: at each step after %s',
  async (before) => {
    const path = unpack();
    if (before !== 'no trial') {
      await start(path, true);
      await mark(logFolderOf(path), 'on trial');
    }
    if (before === 'a failed trial') await mark(join(path, 'log'), 'afterwards');
    const original = filesOf(join(path, 'log'));
    const cuts: string[] = [];
    const isFile = (source: string) => !/\/\.?lock[^/]*$/.test(source);
    await start(path, false, () => {
      const cut = `${path}-${cuts.length}`;
      cpSync(path, cut, { recursive: true, filter: isFile });
      cuts.push(cut);
    });
    const expected = JSON.stringify(await stateIn(path));
    expect(cuts.length).toBeGreaterThan(6);
    for (const cut of cuts) {
      const { format } = formatOf(cut);
      if (format === 4) expect(filesOf(join(cut, 'log')), cut).toEqual(original);
      // The cut may also have come while the next step was writing or deleting these folders.
      const isReplaced = format === 5 && existsSync(join(cut, 'migration/log'));
      for (const folder of ['migration.new', 'migration.new/log', ...(isReplaced ? ['log'] : [])])
        rmSync(join(cut, folder, 'CURRENT'), { force: true });
      await start(cut);
      expect(JSON.stringify(await stateIn(cut)), cut).toBe(expected);
      expect(readdirSync(cut).sort()).toEqual([
        'documents',
        'format.json',
        'format.json.spare',
        'log',
      ]);
      expect(formatOf(cut)).toEqual({ format: 5 });
    }
  },
  60_000,
);

test("the log of a free node's cluster is converted", async () => {
  const path = unpack();
  const cluster = join(path, 'cluster');
  mkdirSync(cluster);
  cpSync(join(path, 'documents'), join(cluster, 'documents'), { recursive: true });
  renameSync(join(path, 'log'), join(cluster, 'log'));
  await start(path);
  expect((await readLog(join(cluster, 'log'))).snapshot).toContain('"binding":"used"');
});

describe('conversion/one-replica', () => {
  async function unpackWith(role: Replica['role']) {
    const path = unpack();
    const profile = must(await readProfile(new FileStore(join(path, 'documents'))), 'a profile');
    const own = { id: profile.uid, name: 'ulm', url: 'https://ulm:7443', role: 'voter' } as const;
    const other = { id: 'z', name: 'n2', url: 'https://n2:7443', role };
    await append(join(path, 'log'), 'membership', encodeMembership([own, other]));
    return { other, own, path };
  }

  test('without a trial, one of several voters is refused, and its log stays as it is', async () => {
    const { path } = await unpackWith('voter');
    const original = filesOf(join(path, 'log'));
    await expect(start(path)).rejects.toMatchObject({
      code: 'data_dir_format',
      message: expect.stringContaining('its group also has n2'),
    });
    expect([formatOf(path), filesOf(join(path, 'log'))]).toEqual([{ format: 4 }, original]);
    expect(readdirSync(path).filter((name) => name.startsWith('migration'))).toEqual([]);
  });

  test('the only voter keeps its log and its learners', async () => {
    const { other, own, path } = await unpackWith('learner');
    const index = lastIndexIn((await readLog(join(path, 'log'))).raft);
    await start(path);
    const { snapshot } = (await readLog(join(path, 'log'))).raft;
    expect(snapshot).toMatchObject({ index, membership: [own, other] });
  });

  test('on trial, another voter starts as a learner, and never forgets what it received', async () => {
    const { other, own, path } = await unpackWith('voter');
    await start(path, true);
    const membership = [{ ...own, role: 'learner' }, other];
    expect((await readLog(logFolderOf(path))).raft.snapshot).toMatchObject({
      index: 1,
      membership,
    });
    await mark(logFolderOf(path), 'https://received');
    for (const isOnTrial of [true, false]) {
      await start(path, isOnTrial);
      const state = await restoreState(await readLog(logFolderOf(path)));
      expect(state.parentUrls).toEqual(['https://received']);
    }
    expect(formatOf(path)).toEqual({ format: 5 });
  });
});
