import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { replaceFile } from '../../src/io/replace-file.ts';
import { type DiskLoss, VolatileDisk } from './volatile-disk.ts';

/** Mounts the disk, passes its path to `use`, and cuts the power. */
async function runUntilCut(
  disk: VolatileDisk,
  loss: DiskLoss,
  use: (path: string) => Promise<void> | void,
): Promise<void> {
  const script = `${disk.mountScript('/mnt')}\necho mounted\nread line`;
  const shell = spawn('unshare', ['--mount', 'sh', '-ec', script], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  try {
    const [output] = await Promise.race([once(shell.stdout, 'data'), once(shell, 'exit')]);
    expect(String(output)).toBe('mounted\n');
    const path = `/proc/${shell.pid}/root/mnt`;
    await use(path);
    await disk.cutPower(path, loss);
  } finally {
    shell.kill('SIGKILL');
    await disk.untilUnmounted();
  }
}

test.each([
  { loss: 'everything', unsynced: [null, 'old'] },
  { loss: 'content', unsynced: ['', ''] },
] as const)('a cut that loses $loss keeps only synced files', async ({ loss, unsynced }) => {
  const folder = await mkdtemp(join(tmpdir(), 'tendril-disk-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const disk = await VolatileDisk.create(join(folder, 'image'));

  await runUntilCut(disk, loss, async (path) => {
    await replaceFile(join(path, 'synced'), 'kept');
    await replaceFile(join(path, 'replaced'), 'old');
    writeFileSync(join(path, 'created'), 'new');
    writeFileSync(join(path, 'draft'), 'new');
    renameSync(join(path, 'draft'), join(path, 'replaced'));
  });

  await runUntilCut(disk, loss, (path) => {
    const read = (name: string) =>
      existsSync(join(path, name)) ? readFileSync(join(path, name), 'utf8') : null;
    expect(read('synced')).toBe('kept');
    // ext4 commits its journal every five seconds, which can turn one kind of loss into the other.
    expect([unsynced, ['', '']]).toContainEqual([read('created'), read('replaced')]);
  });
});
