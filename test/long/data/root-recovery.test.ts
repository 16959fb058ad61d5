/** The root is lost, and is replaced from the backup at one of its members (ADR 0033). */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';

vi.setConfig({ testTimeout: 600_000 });

const WAIT_MS = 120_000;
let edge: Deployment;
afterEach(() => edge?.abandon());

async function tendril(words: string): Promise<string> {
  const { exitCode, stderr, stdout } = await edge.cli('--context', 'root', ...words.split(' '));
  if (exitCode !== 0) throw new Error(stderr + stdout);
  return stdout;
}

const untilShown = (words: string, text: string) =>
  edge.until(`${words} shows ${text}`, async () => (await tendril(words)).includes(text), WAIT_MS);

async function loseRoot(): Promise<void> {
  await edge.root.kill();
  rmSync(edge.root.directory, { recursive: true });
}

function restoreFrom(member: string): Promise<string> {
  const flags = `--key recovery.key --data-dir root --listen 127.0.0.1:${edge.root.port}`;
  return tendril(`restore member:${member} --of root ${flags}`);
}

async function acceptRestore(member: string): Promise<void> {
  await edge.root.start();
  await untilShown('restore diff', `${member}: no differences`);
  await tendril(`restore accept ${JSON.parse(await tendril('restore diff -o json')).code}`);
}

test('after one command and a rotation, a shop brings the root back with nobody on site', async () => {
  edge = await startDeployment();
  const ulm = await edge.addOrchestrator('ulm', 'root', true);
  await edge.apply('root', 'pos', { placement: { cluster: 'ulm' } });
  await edge.running('root', 'pos', 1, WAIT_MS);
  const before = ulm.instances();
  expect(await tendril('status')).toMatch(/root is unprotected: .*tendril backup setup/);
  await expect(tendril('authority rotate')).rejects.toThrow('no recovery key');

  // Neither a file nor a schedule for the root's own disk counts.
  const onOwnDisk = await edge.cli(
    ...'--context root backup setup --key recovery.key --schedule'.split(' '),
    '0 4 * * *',
  );
  expect(onOwnDisk.stdout).toMatch(/Protected: +no\n.*its own disk.*no place off.*single copy/s);
  await tendril('backup hq.age');
  await expect(tendril('authority rotate')).rejects.toThrow('no place off its machine');
  await expect(tendril('backup setup --key recovery.key --to root')).rejects.toThrow('itself');

  const output = await tendril('backup setup --key recovery.key --to ulm');
  expect(output).toMatch(/Protected: +yes.*Backup: +ulm, \S+ complete/s);
  const status = await tendril('status');
  expect(status).toContain('single copy');
  expect(status).not.toContain('unprotected');

  await tendril('authority rotate');
  await untilShown('authority status', 'Every member has a certificate');
  const read = (box: string, name: string) =>
    readFileSync(join(edge.directory, box, 'documents', name), 'utf8');
  const trusted = read('ulm', 'parent-ca.pem');
  await loseRoot();
  expect(await restoreFrom('ulm')).toContain('Restored root');
  await acceptRestore('ulm');
  expect(read('root', 'ca.pem')).toBe(trusted);
  await edge.apply('root', 'web', { placement: { cluster: 'ulm' } });
  await edge.running('root', 'web', 1, WAIT_MS);
  expect(ulm.instances()).toEqual(expect.arrayContaining(before));
});

test('a node keeps the backup, and gets a new one after an urgent rotation', async () => {
  edge = await startDeployment({ nodes: 1 });
  await tendril('backup setup --key recovery.key --to root-1');
  await tendril('authority rotate --now');
  await untilShown('authority status', 'Every member has a certificate');
  await untilShown('backup status', 'yes, a backup has left');
  await loseRoot();
  await tendril('restore root-1/parent-backups/latest.age --key recovery.key --data-dir copy');
  await restoreFrom('root-1');
  await acceptRestore('root-1');
});
