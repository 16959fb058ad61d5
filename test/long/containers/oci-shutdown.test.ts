/** The order in which a real systemd stops tendril, its containers and the network. */
import { copyFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { bootDebian } from '../../rig/systemd-container.ts';
import { until } from '../../rig/until.ts';

/** Starts a monitor once. A shell takes the place of crun, which needs more than nspawn allows. */
const PROGRAM = `
import { mkdirSync } from 'node:fs';
import { startMonitor } from './oci/monitor.ts';
import { ShutdownUnit } from './oci/shutdown-unit.ts';
import { LogFile } from './shared/supervisor/logs/log-file.ts';
import { systemClock } from './system-clock/clock.ts';
await new ShutdownUnit('box').install();
const bundle = '/run/tendril/containers/box/bundles/db';
if (mkdirSync(bundle, { recursive: true }))
  await startMonitor(systemClock, {
    id: 'db', bundle, exitFile: '/exit', onCreated() {},
    runtime: ['sh', '-c', '[ $0 = start ] || { sh /db.sh & echo $! >pid; }'],
    stopSignal: 10, graceMs: 60000, input: 'closed', log: new LogFile('/', 1000), onStarted() {},
  });
console.log('up');
setInterval(() => {}, 1000);`;
const DATABASE = `trap 'echo stopping >>/events; sleep 2; echo saved >>/events; exit' USR1
sleep 999 & wait`;
const SET_UP = `mkdir /etc/systemd/system/tendril.service.d; cd /etc/systemd/system/tendril.service.d
printf '%s\\n' [Service] ExecStart= 'ExecStart=/node /program.mjs' StandardOutput=append:/events \\
  StandardError=journal 'ExecStopPost=/bin/sh -c "sleep 1; echo down"' >test.conf
systemd-run -r -p Before=network.target -p Wants=network.target \\
  -p 'ExecStop=/bin/sh -c "echo offline >>/events"' true
systemctl start tendril`;

test('oci/graceful-shutdown', { timeout: 600_000 }, async () => {
  const root = await mkdtemp(join(tmpdir(), 'tendril-shutdown-'));
  onTestFinished(() => rm(root, { recursive: true }), 120_000);
  const shell = await bootDebian(root, ['libatomic1']);
  await build({
    stdin: { contents: PROGRAM, resolveDir: 'src/adapters' },
    outfile: join(root, 'program.mjs'),
    bundle: true,
    format: 'esm',
    platform: 'node',
  });
  await copyFile(process.execPath, join(root, 'node'));
  await copyFile(
    'scripts/packages/debian/tendril.service',
    join(root, 'etc/systemd/system/tendril.service'),
  );
  await writeFile(join(root, 'db.sh'), DATABASE);
  let events = '';
  const see = (end: string) => {
    const isSeen = async () => {
      events = (await readFile(join(root, 'events'), 'utf8')).trim().replaceAll('\n', ' ');
      return events.includes(end);
    };
    return until(end, isSeen, 60_000, () => events);
  };
  await shell(SET_UP);
  await see('up');
  await shell('systemctl daemon-reload; systemctl restart tendril');
  await see('up down up');
  await shell('systemctl start --no-block poweroff.target');
  await see('offline');
  expect(events).toBe('up down up down stopping saved offline');
  expect(await readFile(join(root, 'exit'), 'utf8')).toContain('interrupted');
});
