import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { MountResolver } from './mount-resolver.ts';

/** Where a mount at `target` may end up. The script fills two layers, and the volume at `/v`. */
async function resolve(script: string, target: string): Promise<string[]> {
  const cwd = mkdtempSync(join(tmpdir(), 'tendril-links-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  execFileSync('sh', ['-ec', `mkdir upper lower volume own; ${script}`], { cwd });
  const mounts = [
    { target, source: join(cwd, 'own') },
    { target: '/v', source: join(cwd, 'volume') },
  ];
  const resolver = new MountResolver([join(cwd, 'upper'), join(cwd, 'lower')]);
  const found: string[] = [];
  for await (const [mount, path] of resolver.resolve(mounts))
    if (mount === mounts[0] && path !== target) found.push(path);
  return found;
}

it.each([
  ['across layers', 'ln -s b upper/a; ln -s ../../dev lower/b', '/a'],
  ['in a volume that is listed later', 'ln -s ../dev volume/a', '/v/a'],
  ['in a volume that a link has moved', 'ln -s w lower/v; ln -s /dev volume/a', '/w/a'],
  ['after a missing folder', 'ln -s none/../b lower/a; ln -s /dev lower/b', '/a'],
  ['that is not UTF-8', `n=$(printf '\\377'); ln -s $n lower/a; ln -s /dev lower/$n`, '/a'],
])('follows a link %s', async (_, script, target) => {
  expect(await resolve(script, target)).toContain('/dev');
});

it("stops at the kernel's links", async () => {
  expect(await resolve('ln -s /proc/self/root/../../../a lower/b', '/b')).toEqual(['/proc']);
  expect(await resolve('ln -s a/etc/mtab/../../dev lower/b', '/b')).toContain('/proc');
});

it("never follows a link on the node's own file system", async () => {
  expect(await resolve('ln -s /dev lower/a', '/a/stdout')).toEqual(['/dev/stdout']);
});

it('accepts a link that a later layer has reversed', async () => {
  expect(await resolve('ln -s /b lower/a; ln -s /a upper/b', '/a')).toEqual(['/b']);
});

it('rejects a path that grows forever', async () => {
  await expect(resolve('ln -s a/b lower/a', '/a')).rejects.toThrow('too many links');
});
