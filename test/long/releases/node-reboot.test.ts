/**
 * `tendril node reboot` of a site's orchestrator, which runs under systemd in a container (ADR
 * 0045). No node can reboot the host: the box has its own PID namespace, and no other is root.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdtemp, readFile, readlink, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { buildPackage } from '../../rig/packages.ts';
import { until } from '../../rig/until.ts';

const run = promisify(execFile);
const LIMIT_MS = 90_000;
const TEST_MS = 300_000;
const NETWORK = `tendril-reboot-${process.pid}`;
const PATH = '/usr/sbin:/usr/bin:/sbin:/bin';
/** With this exit code, systemd-nspawn asks to be started again. */
const REBOOTED = 133;

let folder: string;
let box: ChildProcess | undefined;
let boots = 0;
const others: ChildProcess[] = [];

function boot(): void {
  const flags = [
    '--boot',
    '--register=no',
    '--keep-unit',
    '--console=passive',
    `--network-namespace-path=/run/netns/${NETWORK}`,
    `--bind-ro=${folder}/opt:/opt`,
  ];
  boots += 1;
  box = spawn('systemd-nspawn', ['--directory', `${folder}/box`, ...flags], { stdio: 'ignore' });
  box.once('exit', (code) => code === REBOOTED && boot());
}

/** The arguments of `unshare` that run tendril unprivileged. Its instances exit with it. */
function unprivileged(words: string): string[] {
  return [
    `--pid --kill-child --mount-proc nsenter --net=/run/netns/${NETWORK}`,
    'setpriv --reuid 65534 --regid 65534 --clear-groups --pdeathsig keep',
    `env -i -C ${folder}/home HOME=${folder}/home PATH=${PATH}`,
    `${folder}/opt/node ${folder}/opt/package/bin/tendril ${words}`,
  ].flatMap((line) => line.split(' '));
}

function begin(words: string) {
  const child = spawn('unshare', unprivileged(words));
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (bytes) => {
      output += bytes;
    });
  others.push(child);
  const shows = (text: string) => until(text, async () => output.includes(text), LIMIT_MS);
  return { child, shows };
}

const cli = async (words: string) => (await run('unshare', unprivileged(words))).stdout.trim();
const onBox = (command: string) => cli(`node shell ulm/ulm -- ${command}`);
const shows = (words: string, pattern: RegExp) =>
  until(`${words} shows ${pattern}`, async () => pattern.test(await cli(words)), LIMIT_MS);

/** Returns what the programs on the box have noted since the last call. */
async function takeNotes(): Promise<string[]> {
  const notes = await readFile(`${folder}/box/srv/notes`, 'utf8');
  await writeFile(`${folder}/box/srv/notes`, '');
  return notes.split('\n').filter(Boolean);
}
const RESTARTED = ['stop web', 'stop db', 'start db', 'start web'];
const untilRestarted = () =>
  until(
    'web has started',
    async () => (await readFile(`${folder}/box/srv/notes`, 'utf8')).includes('start web'),
    2 * LIMIT_MS,
  );

function service(name: string, script: string, more: object = {}) {
  const spec = {
    runtime: 'process',
    command: ['sh', '-c', script],
    resources: { cpu: 0.1, memory: '32Mi' },
    update: { provenAfter: '1s' },
    ...more,
  };
  return { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name }, spec };
}

function application(name: string, ...resources: object[]) {
  return { apiVersion: 'tendril/v1', kind: 'Application', metadata: { name }, spec: { resources } };
}

async function apply(manifest: object, flags = ''): Promise<void> {
  await writeFile(`${folder}/home/manifest.yaml`, JSON.stringify(manifest));
  await cli(`apply -f manifest.yaml --wait ${flags}`.trim());
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'tendril-reboot-'));
  await chmod(folder, 0o755);
  const setUp = `debootstrap --variant=minbase --include=systemd,systemd-sysv,libatomic1 bookworm box
    chmod 755 box; mkdir opt; install -d -o 65534 home; install -m 666 /dev/null box/srv/notes
    tar -xf ${await buildPackage('npm', folder)} -C opt; cp ${process.execPath} opt/node
    ip netns add ${NETWORK}; ip -n ${NETWORK} link set lo up`;
  await run('sh', ['-ec', setUp], { cwd: folder });
  begin('up --name root --no-worker --data-dir root --listen 127.0.0.1:7001');
  const token = await until('a token', () => cli('token create --role site --name ulm'), LIMIT_MS);
  const unit = `[Service]
User=root
ExecStart=/opt/node /opt/package/bin/tendril up --name ulm --listen 127.0.0.1:7002 --isolation optional --parent https://127.0.0.1:7001 --token ${token}
Restart=always
KillMode=process
Delegate=yes
[Install]
WantedBy=multi-user.target`;
  await writeFile(`${folder}/box/etc/systemd/system/tendril.service`, unit);
  await run('systemctl', ['--root', `${folder}/box`, 'enable', 'tendril']);
  boot();
  const namespace = await until('the box is up', () => onBox('readlink /proc/1/ns/pid'), LIMIT_MS);
  expect(namespace).toMatch(/^pid:/);
  expect(namespace).not.toBe(await readlink('/proc/self/ns/pid'));

  // web is slow to stop, so db would be first if both were stopped at once.
  const noting = (name: string, seconds: number) =>
    `exec >>/srv/notes; trap 'sleep ${seconds}; echo stop ${name}; exit' TERM; sleep ${seconds}; echo start ${name}; sleep 9999 & wait`;
  const common = { replicas: 'per-site', isolation: 'none' };
  await apply(
    application(
      'shop',
      service('migrate', 'echo migrate >>/srv/notes', {
        ...common,
        restart: { policy: 'on-failure' },
      }),
      service('db', noting('db', 0), { ...common, volumes: [{ name: 'data', path: 'data' }] }),
      service('web', noting('web', 1), {
        ...common,
        dependsOn: [
          { service: 'db', condition: 'started' },
          { service: 'migrate', condition: 'completed' },
        ],
      }),
    ),
  );
  await untilRestarted();
  await takeNotes();
}, 2 * TEST_MS);

afterAll(async () => {
  for (const child of others) if (child.kill('SIGKILL')) await once(child, 'exit');
  if (box?.removeAllListeners('exit').kill()) await once(box, 'exit');
  await run('ip', ['netns', 'delete', NETWORK]);
  await rm(folder, { recursive: true, force: true, maxRetries: 5 });
}, LIMIT_MS);

test(
  'a site with one box stops in reverse order, reboots and runs again',
  async () => {
    const before = boots;
    expect(await cli('node reboot ulm/ulm')).toMatch(/rebooted$/);
    expect([boots - before, await takeNotes()]).toEqual([1, RESTARTED]);
    expect(await cli('audit list --site ulm')).toMatch(/ reboot +node\/ulm/);
  },
  TEST_MS,
);

test(
  'maintenance/site-refuses-restart: a reboot waits for the window and for update locks',
  async () => {
    const before = boots;
    const [from, to] = [2, 3].map((hours) =>
      new Date(Date.now() + hours * 3_600_000).toISOString().slice(11, 16),
    );
    const site = { apiVersion: 'tendril/v1', kind: 'Site', metadata: { name: 'ulm' } };
    await apply({ ...site, spec: { timeZone: 'UTC', maintenanceWindows: [{ from, to }] } });
    // The site receives the root's changes in order, so it has its window once the till runs.
    const spec = { replicas: 'per-site', update: { maxLock: '10m', provenAfter: '1s' } };
    await apply(service('till', 'echo $TENDRIL_SOCKET; exec sleep 9999', spec));
    const [socketPath] = /\/\S+\.sock/.exec(await cli('logs till')) ?? [];
    const lock = (method: string) =>
      onBox(
        `/opt/node -e http.request({socketPath:'${socketPath}',method:'${method}',path:'/lock?ttl=10m'},r=>console.log(r.resume().statusCode)).end()`,
      );
    await writeFile(`${folder}/home/waves.yaml`, 'waves: [{name: all}]');
    const words = `node reboot --all-sites --waves waves.yaml --since ${new Date().toISOString()}`;
    const waiting = begin(words);
    await waiting.shows('ulm: waiting for the maintenance window');
    waiting.child.kill('SIGKILL');

    expect(await lock('PUT')).toBe('200');
    const command = begin(`${words} --now`);
    await command.shows('waiting for an update lock');
    expect([boots - before, await takeNotes()]).toEqual([0, []]);
    await lock('DELETE');
    await command.shows('ulm/ulm rebooted');
    expect(await cli(words)).toContain('has already rebooted');
    expect([boots - before, await takeNotes()]).toEqual([1, RESTARTED]);
    expect(await cli('audit list --site ulm -o json')).toContain('"now"');
    await apply({ ...site, spec: {} });
    await cli('delete service till');
  },
  TEST_MS,
);

test.each([
  ['false', 'did not reboot: Command failed'],
  ['true', 'the machine did not shut down'],
])(
  'reboot/always-resumes: with /bin/%s as the reboot command',
  async (program, problem) => {
    await onBox(`ln -sf /bin/${program} /sbin/reboot`);
    await expect(cli('node reboot ulm/ulm')).rejects.toThrow(problem);
    await onBox('ln -sf /bin/systemctl /sbin/reboot');
    await untilRestarted();
    expect(await takeNotes()).toEqual(RESTARTED);
  },
  TEST_MS,
);

test(
  'reboot/always-resumes: the command is killed while instances stop',
  async () => {
    const before = boots;
    const command = begin('node reboot ulm/ulm');
    await command.shows('stopping');
    command.child.kill('SIGKILL');
    await untilRestarted();
    expect([boots - before, await takeNotes()]).toEqual([1, RESTARTED]);
    await until('the box is online', () => onBox('id'), LIMIT_MS);
  },
  TEST_MS,
);

test(
  'reboot/once-per-boot: a delayed command does not reboot the node again',
  async () => {
    const before = boots;
    const late = begin('node reboot ulm/ulm');
    await late.shows('preparing');
    const { pid } = late.child;
    const program = Number.parseInt(
      await readFile(`/proc/${pid}/task/${pid}/children`, 'utf8'),
      10,
    );
    process.kill(program, 'SIGSTOP');
    await cli('node reboot ulm/ulm');
    process.kill(program, 'SIGCONT');
    await late.shows('rebooted by other means');
    expect(await cli('get nodes --site ulm')).not.toContain('rebooting');
    expect([boots - before, await takeNotes()]).toEqual([1, RESTARTED]);
  },
  TEST_MS,
);

test(
  'only stateless instances that fit move, and reboot/one-node-at-once',
  async () => {
    const idle = (name: string, more = {}) => service(name, 'exec sleep 9999', more);
    for (const manifest of [
      idle('small'),
      idle('large', { resources: { cpu: 0.1, memory: '1Gi' } }),
      application('pair', idle('a'), idle('b')),
      application('kept', idle('a'), idle('b', { volumes: [{ name: 'data', path: 'data' }] })),
    ])
      await apply(manifest, '--site ulm');
    const token = await cli('token create --role worker --site ulm');
    const till = begin(
      `up --name till --data-dir till --memory 512Mi --join https://127.0.0.1:7002 --token ${token}`,
    );
    await shows('get nodes --site ulm', /till +ready/);
    await expect(cli('node reboot ulm/till')).rejects.toThrow('does not run as root');

    const command = begin('node reboot ulm/ulm');
    await command.shows('rebooted');
    const table = await cli('get instances --site ulm');
    const moved = table.match(/^\S+(?=-\d+ .*\btill\b)/gm)?.sort();
    expect(moved, table).toEqual(['pair-a', 'pair-b', 'small']);
    expect(table.match(/RUNNING/g), table).toHaveLength(8);
    expect(await takeNotes()).toEqual(RESTARTED);

    // reboot/always-resumes: the announcement of a killed command expires.
    const killed = begin('node reboot ulm/ulm');
    await killed.shows('preparing');
    killed.child.kill('SIGKILL');
    await shows('get nodes --site ulm', /rebooting/);
    await expect(cli('node reboot ulm/till')).rejects.toThrow('ulm is about to reboot');
    till.child.kill('SIGKILL');
    await shows('get nodes --site ulm', /^(?!.*rebooting)/s);
    await expect(cli('node reboot ulm/ulm')).rejects.toThrow('till is offline');
    expect(await takeNotes()).toEqual([]);
  },
  TEST_MS,
);
