/** Privileged files in a restored host folder, with the installed restic. Needs root. */
import { execFileSync } from 'node:child_process';
import { mkdtemp, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../../rig/deployment.ts';
import { succeeds } from '../../rig/image-site.ts';
import { Network } from '../../rig/network.ts';
import { buildPostgresImage } from '../../rig/postgres-image.ts';

const FILL = `mkdir -p data/shared; cd data; for name in plain suid sgid raw both ../tool; do echo a >$name; done
chmod 644 plain raw; chown 7:8 suid; chmod 4755 suid both ../tool; chmod 2644 sgid; chmod 2775 shared
setcap cap_net_raw+ep raw cap_net_raw+ep both; ln both shared/again; ln -s /usr/bin/su link`;
const DESCRIBE = `find . -mindepth 2 ! -type l -printf '%p %m %U\\n' | sort; stat -c %a tool; getcap -r . | sort`;

test('backups/no-restored-privileges: a restore drops them, unless it may keep them', async () => {
  const base = await realpath(await mkdtemp(join(tmpdir(), 'tendril-srv-')));
  onTestFinished(() => rm(base, { recursive: true }));
  const shell = (script: string) =>
    execFileSync('sh', ['-ec', script], { cwd: base, encoding: 'utf8' });
  shell(FILL);
  const original = shell(DESCRIBE);

  const network = await Network.open();
  onTestFinished(() => network.close());
  let hosts = 0;
  const fleet = await startDeployment({
    network: { add: () => network.add(`host${++hosts}`) },
    env: { DOCKER_HOST: 'unix:///nonexistent' },
    flags: (name) => (name === 'root' ? [] : ['--containers', 'builtin']),
  });
  onTestFinished(() => fleet.close());
  await fleet.addOrchestrator('ulm', 'root', true);
  const attempt = (words: string) => fleet.cli('--context', 'root', ...words.split(' '));
  const tendril = (words: string) => succeeds(attempt(words));
  await tendril(`image push postgres:16 --archive ${(await buildPostgresImage()).archive}`);
  const volumes = [`${base}/data:/data`, `${base}/tool:/tool`];
  const till = { image: 'postgres:16', command: ['sleep', '1d'], init: true, volumes };
  const project = JSON.stringify({ name: 'shop', services: { till } });
  const apply = ['--context', 'root', 'apply', '-f', '-', '--per-site', '--wait'];
  await succeeds(fleet.cliWithInput(project, ...apply));
  await tendril('volume snapshot shop --on ulm');

  const restored = await attempt('volume restore shop --on ulm --yes');
  expect(restored.exitCode, restored.stderr).toBe(0);
  expect(restored.stderr).toMatch(/dropped the setuid .* of 5 files .* --keep-setuid/);
  const found = shell(DESCRIBE);
  expect(found.trim().split('\n'), found).toEqual([
    './data/both 755 0',
    './data/plain 644 0',
    './data/raw 644 0',
    './data/sgid 644 0',
    './data/shared 2775 0',
    './data/shared/again 755 0',
    './data/suid 755 7',
    '755',
  ]);

  const kept = await attempt('volume restore shop --on ulm --yes --keep-setuid');
  expect([kept.exitCode, kept.stderr.includes('dropped')]).toEqual([0, false]);
  expect(shell(DESCRIBE)).toBe(original);
}, 600_000);
