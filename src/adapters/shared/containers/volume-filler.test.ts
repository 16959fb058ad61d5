import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { removeFolder } from '../../../io/remove-folder.ts';
import { fillVolume } from './volume-filler.ts';

it('removes a device file from a folder whose name is not UTF-8', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-filler-'));
  onTestFinished(() => removeFolder(folder));
  const source = join(folder, 'data');
  mkdirSync(source);
  const run = (cwd: string, script: string) =>
    String(execFileSync('bash', ['-c', script], { cwd }));
  // The second folder has the name that the first one is decoded to.
  const image = String.raw`mkdir $'\xff' $'\xef\xbf\xbd'; cd $'\xff'; mknod disk b 7 0; touch file`;
  await fillVolume(
    { path: '/data', source },
    { copyFromImage: async (copy) => void run(copy.source, image) },
  );
  expect(run(source, 'find ! -type d -printf %f')).toBe('file');
});
