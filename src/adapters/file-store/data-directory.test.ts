import { execFileSync } from 'node:child_process';
import { pbkdf2 } from 'node:crypto';
import { readdirSync, readlinkSync, rmSync } from 'node:fs';
import {
  chmod,
  chown,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { buildProgram, type ProgramRun, runProgram } from '../../../test/rig/child-program.ts';
import { until } from '../../../test/rig/until.ts';
import { chooseDataDirectory, type HostEnvironment } from './choose-directory.ts';
import { openDataDirectory } from './data-directory.ts';
import { lockDirectory } from './directory-lock.ts';
import { FileStore } from './store.ts';

function isSocket(path: string): boolean {
  try {
    return readlinkSync(path).startsWith('socket:');
  } catch {
    return false; // the descriptor with which the directory was read
  }
}

let root: string;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'tendril-data-'));
});

afterEach(() => rm(root, { recursive: true }));

describe('which directory', () => {
  const user: HostEnvironment = {
    isRoot: false,
    systemDirectory: '/var/lib/tendril',
    homeDirectory: () => '/home/ada',
  };

  it('is the option, else TENDRIL_DATA_DIR, else the one of the XDG specification', async () => {
    const environment = { TENDRIL_DATA_DIR: '/env', XDG_DATA_HOME: '/xdg' };
    expect(await chooseDataDirectory({ option: '/option', environment }, user)).toBe('/option');
    expect(await chooseDataDirectory({ environment }, user)).toBe('/env');
    expect(await chooseDataDirectory({ environment: { XDG_DATA_HOME: '/xdg' } }, user)).toBe(
      '/xdg/tendril',
    );
    expect(await chooseDataDirectory({ environment: { XDG_DATA_HOME: 'relative' } }, user)).toBe(
      '/home/ada/.local/share/tendril',
    );
    expect(await chooseDataDirectory({ option: 'here', environment }, user)).toBe(
      join(process.cwd(), 'here'),
    );
  });

  it('is the one of the system for root, if it can be created or written', async () => {
    const systemDirectory = join(root, 'tendril');
    expect(
      await chooseDataDirectory({ environment: {} }, { ...user, isRoot: true, systemDirectory }),
    ).toBe(systemDirectory);
    expect(
      await chooseDataDirectory(
        { environment: {} },
        { ...user, isRoot: true, systemDirectory: '/proc/nowhere/tendril' },
      ),
    ).toBe('/home/ada/.local/share/tendril');
    expect(await chooseDataDirectory({ environment: {} }, { ...user, systemDirectory })).toBe(
      '/home/ada/.local/share/tendril',
    );
  });
});

describe('opening', () => {
  it('creates it for its owner only, and finds it again', async () => {
    const path = join(root, 'a/b');
    await (await openDataDirectory(path)).release();
    expect((await stat(path)).mode & 0o777).toBe(0o700);
    expect(await readdir(path)).toEqual(['format.json', 'format.json.spare']);
    expect((await stat(join(path, 'format.json'))).mode & 0o777).toBe(0o600);
    await (await openDataDirectory(path)).release();
  });

  it('keeps documents readable by their owner only', async () => {
    await new FileStore(join(root, 'store')).write('key', Buffer.from('secret'));
    expect((await stat(join(root, 'store/key'))).mode & 0o777).toBe(0o600);
    expect((await stat(join(root, 'store'))).mode & 0o777).toBe(0o700);
  });

  it('refuses a directory with other content, and changes nothing', async () => {
    await writeFile(join(root, 'thesis.tex'), 'x');
    await expect(openDataDirectory(root)).rejects.toMatchObject({ code: 'data_dir_foreign' });
    expect(await readdir(root)).toEqual(['thesis.tex']);
    await symlink(join(root, 'nothing'), join(root, 'dangling'));
    for (const path of [
      join(root, 'thesis.tex'),
      join(root, 'thesis.tex/data'),
      join(root, 'dangling'),
    ])
      await expect(openDataDirectory(path), path).rejects.toMatchObject({
        code: 'data_dir_foreign',
      });
    await expect(openDataDirectory('/proc/nowhere/data')).rejects.toMatchObject({
      code: 'data_dir_read_only',
    });
  });

  it('refuses a directory that other users can change, and explains how to repair it', async () => {
    const path = join(root, 'data');
    await mkdir(path);
    await chmod(path, 0o777);
    await expect(openDataDirectory(path)).rejects.toMatchObject({
      code: 'data_dir_shared',
      details: [{ message: expect.stringContaining(`chmod 700 ${path}`) }],
    });
    await chown(path, 65_534, 65_534);
    await chmod(path, 0o700);
    await expect(openDataDirectory(path)).rejects.toMatchObject({
      details: [{ message: `change its owner: chown -R 0 ${path}` }],
    });
    expect(await readdir(path)).toEqual([]);
  });

  it('follows no link when it writes a file', async () => {
    await writeFile(join(root, 'target'), 'precious');
    await mkdir(join(root, 'store'));
    await symlink(join(root, 'target'), join(root, 'store/.key.new'));
    await new FileStore(join(root, 'store')).write('key', Buffer.from('secret'));
    expect(await readFile(join(root, 'target'), 'utf8')).toBe('precious');
    expect(await readFile(join(root, 'store/key'), 'utf8')).toBe('secret');
  });

  it('accepts a mounted file system, and a directory whose first start was interrupted', async () => {
    await mkdir(join(root, 'lost+found'));
    await writeFile(join(root, '.format.json.new'), '{"for');
    await (await openDataDirectory(root)).release();
    expect(JSON.parse(await readFile(join(root, 'format.json'), 'utf8'))).toEqual({ format: 5 });
  });

  it('refuses an older, a newer and an unreadable format, and releases the lock', async () => {
    const file = join(root, 'format.json');
    for (const format of [3, 6]) {
      const text = JSON.stringify({ format, since: 'tomorrow' });
      await writeFile(file, text);
      await expect(openDataDirectory(root)).rejects.toMatchObject({
        code: 'data_dir_format',
        message: expect.stringContaining(`has format ${format}, but this version`),
      });
      expect(await readFile(file, 'utf8')).toBe(text);
    }
    for (const text of ['', '{}', '{"format": "1"}', 'x'.repeat(5_000)]) {
      await writeFile(file, text);
      await expect(openDataDirectory(root)).rejects.toMatchObject({ code: 'data_dir_corrupt' });
    }
    await writeFile(file, '{"format":4}');
    const earlier = await openDataDirectory(root);
    await earlier.release();
    expect([earlier.migration, await readFile(file, 'utf8')]).toEqual(['due', '{"format":4}']);
  });
});

describe('two processes', () => {
  let program: string;

  beforeAll(async () => {
    program = await buildProgram(
      join(import.meta.dirname, '../../../test/rig/hold-data-directory.ts'),
    );
  });

  /** Resolves with the outcome that the process prints: `open`, or an error code. */
  async function hold(path: string): Promise<{ run: ProgramRun; outcome: string }> {
    return await new Promise((resolve) => {
      runProgram([process.execPath, program, path], (outcome, run) => resolve({ run, outcome }));
    });
  }

  it('refuses the second one, under any name of the directory, until the first has ended, even by kill -9', async () => {
    const path = join(root, 'data');
    await symlink(path, join(root, 'link'));
    const { run, outcome } = await hold(path);
    expect(outcome).toBe('open');
    for (const name of [path, join(root, 'link')])
      await expect(openDataDirectory(name)).rejects.toMatchObject({ code: 'data_dir_locked' });
    run.process.kill('SIGKILL');
    await run.ended;
    const mine = await openDataDirectory(path);
    expect((await hold(path)).outcome).toBe('data_dir_locked');
    await mine.release();
  });

  it('gives the lock to exactly one of several that start together', async () => {
    const held = await Promise.all(Array.from({ length: 4 }, () => hold(join(root, 'data'))));
    expect(held.map(({ outcome }) => outcome).sort()).toEqual([
      'data_dir_locked',
      'data_dir_locked',
      'data_dir_locked',
      'open',
    ]);
    for (const { run } of held) {
      run.process.kill('SIGKILL');
      await run.ended;
    }
  });

  it('removes the files of a crash between two steps of the lock', async () => {
    await writeFile(join(root, '.lock.new-0123456789abcdef'), '');
    const release = await lockDirectory(root);
    expect(await readdir(root)).toEqual([expect.stringMatching(/^\.lock-/)]);
    await release();
  });

  it('gives up and closes everything if the holder of the lock removes its unfinished file', async () => {
    const sockets = () =>
      readdirSync('/proc/self/fd').filter((fd) => isSocket(`/proc/self/fd/${fd}`)).length;
    const before = sockets();
    // With Node's thread pool busy, each step of the lock takes long enough to see its file.
    let isOver = false;
    const occupy = () => !isOver && pbkdf2('', '', 50_000, 64, 'sha512', occupy);
    for (let thread = 0; thread < 8; thread += 1) occupy();
    const outcome = lockDirectory(root).catch((error: unknown) => error);
    try {
      await until(
        'the file is removed',
        () => {
          const unfinished = readdirSync(root).filter((name) => name.startsWith('.lock.new-'));
          for (const name of unfinished) rmSync(join(root, name));
          return unfinished.length > 0;
        },
        10_000,
      );
    } finally {
      isOver = true;
    }
    expect(await outcome).toMatchObject({ code: 'data_dir_locked' });
    expect(sockets()).toBe(before);
  });

  it('leaves no files, also in a directory with a long name', async () => {
    const path = join(root, 'x'.repeat(200), 'y'.repeat(200));
    await (await openDataDirectory(path)).release();
    expect(await readdir(path)).toEqual(['format.json', 'format.json.spare']);
  });
});

describe('a disk without free inodes', () => {
  it.each(['reserve/0', '.lock-crashed'])('is opened with the inode of %s', async (name) => {
    const disk = await mkdtemp(join(tmpdir(), 'tendril-inodes-'));
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'nr_inodes=16,mode=700', 'tendril-test', disk]);
    onTestFinished(async () => {
      execFileSync('umount', ['--lazy', disk]);
      await rm(disk, { recursive: true });
    });
    await (await openDataDirectory(disk)).release();
    await mkdir(join(disk, 'reserve'));
    await writeFile(join(disk, name), '');
    const fill = async () => {
      for (let count = 0; ; count++) await writeFile(join(disk, `other-${count}`), '');
    };
    await expect(fill()).rejects.toMatchObject({ code: 'ENOSPC' });
    const directory = await openDataDirectory(disk);
    await expect(openDataDirectory(disk)).rejects.toMatchObject({ code: 'data_dir_locked' });
    await directory.release();
  });
});
