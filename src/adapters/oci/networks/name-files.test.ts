import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { requireLeases } from '../../../../test/rig/leases.ts';
import { replaceIfUnchanged } from './name-files.ts';

const [GIVEN, WANTED] = ['nameserver 192.168.1.1\n', 'nameserver 10.0.0.1\n'];

function createFile(content: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-resolver-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'resolv.conf');
  writeFileSync(file, content);
  return file;
}

it.each([
  ['replaces an unchanged file', GIVEN, WANTED],
  ['keeps a file that the container has extended', `${GIVEN}#`, `${GIVEN}#`],
])('%s', (_, before, after) => {
  const file = createFile(before);
  replaceIfUnchanged(file, GIVEN, WANTED);
  expect(readFileSync(file, 'utf8')).toBe(after);
});

it('skips a file that the container has leased, instead of waiting for the lease', async () => {
  requireLeases();
  const file = createFile(GIVEN);
  const script = `import fcntl, signal, sys
signal.signal(signal.SIGIO, signal.SIG_IGN)
file = open(sys.argv[1])
fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
print(flush=True)
sys.stdin.read()`;
  const holder = spawn('python3', ['-c', script, file]);
  await once(holder.stdout, 'data');
  replaceIfUnchanged(file, GIVEN, WANTED);
  holder.stdin.end();
  await once(holder, 'exit');
  expect(readFileSync(file, 'utf8')).toBe(GIVEN);
});
