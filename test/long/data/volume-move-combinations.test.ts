/**
 * Moves a Compose project between boxes that have their own Docker Engine and a disk that loses
 * unsynced data. The site jena has two boxes, and ulm has one.
 */
import { chmod, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { settleAll } from '../../journeys/shops/chain.ts';
import { HQ, type MachineName, siteOf } from '../../journeys/shops/layout.ts';
import { ShopMachine, WAIT_LIMIT_MS } from '../../journeys/shops/machine.ts';
import { buildDataRoot } from '../../rig/debian-image.ts';
import { Network } from '../../rig/network.ts';
import { buildPostgresImage } from '../../rig/postgres-image.ts';
import { ensureBuilt, PROGRAM } from '../../rig/tendril-process.ts';
import { until } from '../../rig/until.ts';

vi.setConfig({ testTimeout: 900_000, hookTimeout: 400_000 });

const COMPOSE = `x-tendril: { defaults: { update: { provenAfter: 1s } } }
x-common: &common { image: localhost/postgres:test, restart: unless-stopped }
services:
  db:
    <<: *common
    environment: { POSTGRES_HOST_AUTH_METHOD: trust, RELEASE: $RELEASE }
    healthcheck: { test: pg_isready -h 127.0.0.1, interval: 5s, start_period: 5m }
    volumes: [shared:/shared, ./exports:/exports, ./inbox:/inbox]
  setup:
    image: localhost/busybox:test
    command: sh -c 'echo ran >>/shared/setup'
    volumes: [shared:/shared]
  web:
    <<: *common
    image: localhost/busybox:test
    command: httpd -f -p 80 -h /bin
    stop_signal: SIGKILL
    ports: ['8080:80']
    depends_on:
      db: { condition: service_healthy }
      setup: { condition: service_completed_successfully }
volumes:
  shared:
`;
const IMPORT_BUSYBOX = `mkdir -p /run/image/bin; cd /run/image/bin; cp $(command -v busybox) .
./busybox --install .; echo open >index.html
tar -cC .. . | docker import - localhost/busybox:test; sync -f /srv`;

let folder: string;
let network: Network;
const machines = new Map<MachineName, ShopMachine>();
const crashes: string[] = [];
const machine = (name: MachineName) => must(machines.get(name), name);

beforeAll(async () => {
  await ensureBuilt();
  folder = await mkdtemp(join(tmpdir(), 'tendril-move-combinations-'));
  await chmod(folder, 0o755);
  await mkdir(join(folder, 'shop/inbox'), { recursive: true });
  await writeFile(join(folder, 'shop/inbox/order'), 'from the project');
  network = await Network.open();
  const images = await buildDataRoot([await buildPostgresImage()]);
  for (const name of [HQ, 'jena', 'jena-2', 'ulm'] as const) {
    const site = siteOf(name);
    const host = await (site ? network.addBehind(`${site}-router`, name) : network.add(name));
    const paths = { folder: join(folder, name), logPath: join(folder, `${name}.log`) };
    const onCrash = (status: string) => crashes.push(`${name}: ${status}`);
    const init = { ...paths, host, name, onCrash, program: PROGRAM };
    machines.set(name, new ShopMachine(network, init));
  }
  await settleAll([...machines].map(([name, one]) => one.powerOn(name === HQ ? '' : images)));
  const address = machine(HQ).firstAddress;
  await machine(HQ).startTendril('--name', HQ, '--no-worker', '--advertise', address);
  await settleAll([joinBox('ulm', HQ), joinBox('jena', HQ).then(() => joinBox('jena-2', 'jena'))]);
});

afterEach(() => expect(crashes).toEqual([]));

afterAll(async () => {
  await settleAll([...machines.values()].map((one) => one.powerOff()));
  await network?.close();
  await rm(folder, { recursive: true, force: true });
});

async function joinBox(name: MachineName, parent: MachineName): Promise<void> {
  const [role, flag] = parent === HQ ? [`site --name ${name}`, '--parent'] : ['worker', '--join'];
  const token = await tendril(`token create --role ${role} 2>/dev/null`, parent);
  const url = `https://${machine(parent).firstAddress}:7443`;
  await sh(name, IMPORT_BUSYBOX);
  await machine(name).startTendril('--name', name, '--token', token, flag, url);
}

/** Runs a script in the data directory. Resolves or rejects with its output. */
function sh(name: MachineName, script: string): Promise<string> {
  const box = machine(name);
  return box.run('sh', '-ec', `exec 2>&1; cd ${box.dataDirectory} 2>&- || :; ${script}`).then(
    (output) => output.trim(),
    (error) => Promise.reject(new Error(error.stdout || error.message)),
  );
}

function tendril(words: string, at: MachineName = HQ): Promise<string> {
  const server = `https://${at === HQ ? machine(HQ).firstAddress : '127.0.0.1'}:7443`;
  const env = `HOME=/run TENDRIL_SERVER=${server} TENDRIL_TOKEN=$(cat documents/admin-token)`;
  return sh(at, `${env} ${process.execPath} ${PROGRAM} ${words}`);
}

const waitFor = <T>(what: string, ask: () => T | Promise<T>) => until(what, ask, WAIT_LIMIT_MS);

async function findInstance(service: string, at: MachineName = HQ): Promise<string> {
  const words = (await tendril('get instances', at)).split(/\s+/);
  const found = words.find((word) => word.startsWith(`${service}-`));
  return must(found, `an instance of ${service}`);
}

async function applyProject(name: string, release: number, flags = ''): Promise<void> {
  await writeFile(join(folder, 'shop/.env'), `RELEASE=${release}\n`);
  await writeFile(join(folder, 'shop/compose.yaml'), `name: ${name}\n${COMPOSE}`);
  await tendril(`apply -f ${folder}/shop --wait --yes ${flags}`);
}

/** The service crashes while its folder has a file named `crash`. */
async function applyService(at: MachineName, metadata: object, fields: object): Promise<void> {
  const spec = {
    runtime: 'container',
    image: 'localhost/busybox:test',
    command: ['sh', '-c', '[ ! -e /data/crash ] && exec sleep 1000000'],
    stopGrace: '1s',
    update: { provenAfter: '1s' },
    ...fields,
  };
  const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata, spec };
  await tendril(`apply --wait -f - <<'END'\n${JSON.stringify(manifest)}\nEND`, at);
}

async function whileCordoned(kind: string, name: string, act: () => Promise<void>) {
  await tendril(`${kind} cordon ${name}`);
  try {
    await act();
  } finally {
    await tendril(`${kind} uncordon ${name}`);
  }
}

const inDatabase = (box: MachineName, script: string) =>
  sh(box, `docker exec $(docker ps -qf name=-db-) sh -ec "${script}"`);

const SELL = `psql -U postgres -c 'create table sales as select 17'
echo sold | tee /shared/sales /exports/sales; rm /inbox/order`;

/** The inbox was seeded and then emptied, and must stay empty (volumes/seed-once). */
async function expectShopOn(box: MachineName): Promise<void> {
  const read = "psql -U postgres -Atc 'table sales'; cat /shared/sales /exports/sales; ls /inbox";
  expect(await inDatabase(box, read)).toBe('17\nsold\nsold');
  expect(await sh(box, 'busybox wget -qO- http://127.0.0.1:8080')).toBe('open');
}

const countFiles = (box: MachineName, name: string) =>
  sh(box, `find volumes -type f -path '*/${name}*' | wc -l`).then(Number);

test('a per-site project leaves the box of its orchestrator while the site is offline', async () => {
  await whileCordoned('node', 'jena/jena-2', () => applyProject('shop', 1, '--per-site'));
  await inDatabase('jena', SELL);
  await network.setCut(HQ, 'jena-router', true);
  onTestFinished(() => network.heal());
  await expect(tendril('node drain jena --wait', 'jena')).rejects.toThrow('add --move-volumes');
  await tendril('node drain jena --move-volumes --wait', 'jena');
  await expectShopOn('jena-2');
  expect(await countFiles('jena', 'shop')).toBe(0);
});

test('the moved project is updated, rolled back, snapshotted and moved back', async () => {
  await waitFor('jena is back', () => tendril('node uncordon jena/jena'));
  await applyProject('shop', 2, '--per-site');
  expect(await inDatabase('jena-2', 'env')).toContain('RELEASE=2');
  await tendril('rollback application/shop --wait');
  expect(await tendril('--site jena volume snapshot shop')).toContain('taken on jena-2');
  await tendril(`--site jena migrate ${await findInstance('shop-web', 'jena')}`);
  await expectShopOn('jena');
});

test('a site with one box keeps its project', async () => {
  await expect(tendril('node drain ulm/ulm --move-volumes')).rejects.toThrow('would stop');
  const migrate = `--site ulm migrate ${await findInstance('shop-db', 'ulm')}`;
  await expect(tendril(migrate)).rejects.toThrow('no other node');
});

test('a project moves to another site, whose box loses power just after the commit', async () => {
  await tendril('delete application shop');
  // The new project has the same paths, so it would wait for a decision about this data.
  for (const volume of new Set((await tendril('get volumes')).match(/^shop\S+/gm)))
    await waitFor(`${volume} is deleted`, () =>
      tendril(`delete volume ${volume} --yes`).then(() => true),
    );
  await whileCordoned('site', 'jena', () => applyProject('solo', 1));
  await inDatabase('ulm', SELL);
  const target = machine('jena-2');
  const cutPower = async () => {
    await waitFor('the commit', () => sh(HQ, 'grep "starting on" /run/progress'));
    await target.powerOff('everything');
    expect(await countFiles('ulm', 'solo')).toBeGreaterThan(500);
    await target.powerOn();
    await target.startTendril();
  };
  const migrate = `migrate ${await findInstance('solo-db')} --to jena/jena-2 2>/run/progress`;
  await settleAll([tendril(`${migrate} || ! cat /run/progress`), cutPower()]);
  await expectShopOn('jena-2');
  expect(await countFiles('ulm', 'solo')).toBe(0);
  await tendril('delete application solo');
});

const volumes = [{ name: 'data', path: '/data' }];

test('a developer moves a service of her namespace, unless its site has stopped it', async () => {
  await tendril('namespace create team');
  const token = await tendril('user create alice --role developer --namespace team 2>/dev/null');
  const apply = () => applyService(HQ, { name: 'till', namespace: 'team' }, { volumes });
  await whileCordoned('site', 'ulm', apply);
  const asAlice = (words: string) => tendril(`--token ${token} -n team ${words}`);
  const migrate = `migrate ${/till-\d+/.exec(await asAlice('get instances'))}`;
  await tendril('stop till.team', 'jena');
  expect(await asAlice(migrate)).toContain('data moved');
  expect(await asAlice('get instances')).toContain('STOPPED');
  // Until jena reports that the old copy is gone, the root refuses because there are two.
  const refusal = await waitFor('jena has one copy', async () => {
    const text = await asAlice(`${migrate} --to ulm`).catch(String);
    return !text.includes('several copies') && text;
  });
  expect(refusal).toMatch(/error: .*was stopped at jena/s);
  await tendril('start till.team --wait', 'jena');
  await waitFor('it runs', async () => (await asAlice('get instances')).includes('RUNNING'));
  expect(await asAlice(`${migrate} --to ulm`)).toContain('to ulm/ulm');
});

test('a host folder and a volume move once nothing is wrong with the target', async () => {
  await sh('jena', 'mkdir /srv/host; echo sold >/srv/host/sales; chown -R 17 /srv/host');
  const mounts = [{ source: '/srv/host', target: '/host' }];
  const migrate = async () => tendril(`migrate ${await findInstance('books', 'jena')}`, 'jena');
  await whileCordoned('node', 'jena/jena-2', async () => {
    const backup = { hostFolders: true };
    await applyService('jena', { name: 'books' }, { backup, mounts, volumes });
    await expect(migrate()).rejects.toThrow('jena-2 is cordoned');
  });
  await sh('jena', 'head -c 60M /dev/urandom >volumes/books/data/large');
  const hideRsync = `mkdir -p /run/hide/bin; mknod /run/hide/bin/rsync c 0 0
mount -t overlay -o lowerdir=/run/hide:/usr hide /usr`;
  // The node keeps 768Mi free, so the disk fills up during the copy.
  const fillDisk = 'fallocate -l 1T /srv/filler || truncate -s -780M /srv/filler';
  for (const [script, problem] of [
    [':', '/srv/host does not exist'],
    ['mkdir /srv/host; touch /srv/host/other', '/srv/host is not empty'],
    [`rm /srv/host/other; ${hideRsync}`, 'rsync is not installed'],
    [`umount -l /usr; ${fillDisk}`, 'jena-2: The disk is full'],
  ] as const) {
    await sh('jena-2', script);
    await expect(migrate()).rejects.toThrow(problem);
    expect(await countFiles('jena-2', 'books')).toBe(0);
  }
  await sh('jena-2', 'rm /srv/filler');
  await migrate();
  expect(await sh('jena-2', 'stat -c %u /srv/host; cat /srv/host/sales')).toBe('17\nsold');
});

test('a service that crashes on the target can be stopped and moved back', async () => {
  const apply = () => applyService('jena', { name: 'frail' }, { update: {}, volumes });
  await whileCordoned('node', 'jena/jena-2', apply);
  await sh('jena', 'touch volumes/frail/data/crash');
  const migrate = async () => tendril(`migrate ${await findInstance('frail', 'jena')}`, 'jena');
  const stopAfterCrashes = async () => {
    await waitFor('it has crashed several times', async () =>
      /frail.* [4-9] +exited/.test(await tendril('get instances', 'jena')),
    );
    expect(await countFiles('jena', 'frail/data/')).toBe(1);
    await expect(migrate()).rejects.toThrow('stop it first');
    await tendril('stop frail', 'jena');
  };
  await settleAll([migrate(), stopAfterCrashes()]);
  expect(await migrate()).toContain('from jena-2 to jena');
});
