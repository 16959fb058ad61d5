/** The passes of a move, with the real rsync in its sandbox. */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Duplex, PassThrough } from 'node:stream';
import { afterAll, expect, test } from 'vitest';
import type { CopyStep } from '../core/schema.ts';
import { runCopyProgram } from './copy-programs.ts';

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'tendril-move-')));
afterAll(() => rmSync(folder, { recursive: true }));

const shell = (script: string) =>
  execFileSync('sh', ['-ec', script], { cwd: folder, encoding: 'utf8' });
const describe = (side: string) =>
  shell(`cd ${side}; find . ! -name disk -printf '%p %y %m %U %n %T@ %l\\n' | sort
find . -type f -exec md5sum {} + | sort`);

async function copy(isLastPass: boolean): Promise<void> {
  const data = { id: '', owners: [], volumes: [], hostFolders: [] };
  const run = (step: CopyStep, side: string, readable: PassThrough, writable: PassThrough) => {
    const isWritable = side === 'target';
    const mounts = [
      { source: join(folder, side), target: '/data/0', isWritable },
      { source: join(folder, 'work'), target: '/work', isWritable },
    ];
    const [stream, { signal }] = [
      Duplex.from({ readable, writable } as never),
      new AbortController(),
    ];
    return runCopyProgram({ data, isLastPass, node: '', step }, mounts, stream, signal);
  };
  for (const [read, write] of [
    ['list', 'compare'],
    ['send', 'receive'],
  ] as const) {
    const [up, down] = [new PassThrough(), new PassThrough()];
    await Promise.all([run(read, 'source', down, up), run(write, 'target', up, down)]);
  }
}

test('the last pass finds the changes that sizes and modification times hide', async () => {
  shell(`mkdir source target work; cd source; mkdir a b; chmod 700 .
for name in owned hidden gone linked 'odd
 -name' a/f b/f; do echo "$name" >"$name"; touch -d 2020-02-02 "$name"; done
chown 4321 owned; chmod 2640 owned; ln linked twin; ln -s /etc keys
truncate -s 20M sparse; mknod disk b 7 0`);
  await copy(false);
  shell(`cd source; rm gone twin; echo LINKED >twin; echo HIDDEN >hidden
touch -d 2020-02-02 hidden twin; mv a c; mv b a; mv c b`);
  await copy(true);
  expect(describe('target')).toBe(describe('source'));
  expect(shell('find target -type b; stat -c %b target/sparse')).toBe('0\n');
});
