/**
 * Follows docs/how-to/pairs.md with emulated boxes, real DRBD, Postgres and a till that sells all
 * the time. Each test continues from the previous one, and ends with every acknowledged sale.
 */
import { readFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { changePackage } from '../../rig/packages.ts';
import type { PairGuest } from '../../rig/pair-guest.ts';
import { FLOATING, PairShop, WAIT_MS } from '../../rig/pair-shop.ts';
import { throughout } from '../../rig/until.ts';

const OPTIONS = { timeout: 3 * WAIT_MS };
const GUIDE = readFileSync('docs/how-to/pairs.md', 'utf8').split('\n');
const shop = new PairShop();
let database = '192.168.77.11';

beforeAll(() => shop.open().then(() => undefined), OPTIONS.timeout);
afterEach(async () => expect(await shop.findLostSales(database)).toEqual([]), OPTIONS.timeout);
afterAll(() => shop.close(), WAIT_MS);

/** Throws unless the guide has this line. */
function fromGuide(line: string): string {
  expect(GUIDE).toContain(line);
  return line
    .replace('192.168.1.10', FLOATING)
    .replace('32Gi', '600Mi')
    .replace(/^tendril | > token$/g, '');
}

const atDesk = (line: string) => shop.tendril(`${fromGuide(line)} --yes`);
const refusalOf = (line: string) => shop.tendril(line).then(String, ({ stderr }) => stderr);
const untilState = (state: string) =>
  shop.until(`the root shows ${state}`, async () => (await shop.site()).pair?.state === state);
const isQuiet = (sinceMs: number) => () => shop.soldAtMs < sinceMs;
const PAIR = 'tendril site pair ulm --address 192.168.1.10/24 --size 32Gi > token';

async function joinWith(box: PairGuest, token: string, flags = ''): Promise<void> {
  const words = fromGuide('tendril up --pair --token-file token');
  await box.startTendril(words.replace(/^up | --token-file token$/g, '') + flags, token.trim());
}

test('a site that cannot pair is refused before anything changes', OPTIONS, async () => {
  const [box] = shop.boxes as [PairGuest];
  shop.startTill(database);
  await box.sh('rmmod drbd; mv /usr/bin/wg /usr/lib/modules/*/modules.dep.bin /');
  const refusal = await refusalOf('site pair ulm --address 192.168.77.1/24 --size 100Gi --yes');
  await box.sh('mv /wg /usr/bin; mv /modules.dep.bin /usr/lib/modules/*/');
  for (const cause of [
    'apt install wireguard-tools',
    'lacks the module drbd',
    'is too small',
    'in use',
  ])
    expect(refusal).toContain(cause);
  expect(await refusalOf(fromGuide(PAIR))).toContain('stops once');
  expect(await box.sh('ls -d /var/lib/tendril*')).toBe('/var/lib/tendril');
});

test('one command pairs it, and a power cut during the copy loses nothing', OPTIONS, async () => {
  const [first] = shop.boxes as [PairGuest];
  const pairing = atDesk(PAIR);
  const isCopying = () => first.sh('ls /var/lib/tendril-pair/mount/documents');
  await shop.until('the site has stopped, and is copying', isCopying);
  await first.cutPower();
  const [second] = await Promise.all([shop.addBox('box-b'), first.powerOn()]);
  await joinWith(second, await pairing);
  database = FLOATING;
  shop.startTill();
  await untilState('resyncing');
  await shop.untilSale();
  await shop.untilMirrored();
  await untilState('mirrored');
  const isShown = async () =>
    /\nulm .* healthy .* mirrored for \d/.test(await shop.tendril('status'));
  await shop.until('status shows a healthy, mirrored site', isShown);
  expect(await second.sh('wg show tendril-pair transfer')).toMatch(/\t\d{9}\t/);
  expect(await refusalOf('site pair ulm')).toContain('box-b is still its partner');
});

test('the mirror keeps up while both boxes are short of memory', OPTIONS, async () => {
  const [active, standby] = await shop.untilMirrored();
  const hog = `kib=$(sed -n 's/^MemAvailable: *\\([0-9]*\\).*/\\1/p' /proc/meminfo)
    mkdir -p /hog; mount -t tmpfs -o size=1G none /hog; fallocate -l $((kib - 24000))K /hog/all`;
  const { boots } = standby;
  await Promise.all([active.sh(hog), standby.sh(hog)]);
  const write = 'dd if=/dev/zero of=/var/lib/tendril/load bs=1M count=100 conv=fsync 2>&1';
  expect(await active.sh(`${write}; rm /var/lib/tendril/load`, WAIT_MS)).toContain(
    '100+0 records out',
  );
  await shop.untilSale();
  await Promise.all([active.sh('umount /hog'), standby.sh('umount /hog')]);
  expect([(await shop.untilMirrored())[0], standby.boots]).toEqual([active, boots]);
});

test(
  'after a power cut at both, the standby alone has the last commit (pairs/write-through)',
  OPTIONS,
  async () => {
    const [active, standby] = await shop.untilMirrored();
    // The host keeps what the guest's drive has cached, so only flushes show that it is durable.
    const flushes = async () =>
      Number((await standby.sh('cat /sys/block/vda/stat')).split(/ +/)[15]);
    const [before, sold] = [await flushes(), shop.sales.length];
    shop.startTill(FLOATING, 0);
    await shop.until('the till has sold', () => shop.sales.length > sold + 300);
    expect((await flushes()) - before).toBeGreaterThanOrEqual(295);
    await Promise.all([active.cutPower(), standby.cutPower()]);
    await standby.powerOn();
    shop.startTill();
    await shop.untilSale();
    await untilState('alone');
    expect(await shop.tendril('events')).toContain(`box ${standby.name} may continue alone`);
    expect(JSON.parse(await shop.tendril('get enrolments -o json')).items).toEqual([]);
  },
);

test(
  'a new box, with a partition, replaces the dead one while the shop sells',
  OPTIONS,
  async () => {
    const [token, box] = await Promise.all([
      atDesk('tendril site pair ulm > token'),
      shop.addBox('box-c'),
    ]);
    const sold = shop.sales.length;
    await joinWith(box, token, ' --pair-device /dev/vdc');
    expect((await shop.untilMirrored())[1]).toBe(box);
    expect(shop.sales.length).toBeGreaterThan(sold + 100);
  },
);

test('the replaced box stays idle if it returns', OPTIONS, async () => {
  const old = must(
    shop.boxes.find(({ isOn }) => !isOn),
    'the dead box',
  );
  await Promise.all([shop.untilLogged(old, '"problem":"replaced"'), old.powerOn()]);
  expect(await old.sh('cat /proc/drbd')).toContain('ro:Secondary/Unknown');
  await shop.untilSale();
  await old.cutPower();
});

test(
  'a parent that returns to a disk snapshot does not let a stale box win (pairs/witness-has-memory)',
  OPTIONS,
  async () => {
    await shop.stopRoot();
    await shop.untilMirrored('manual');
    // Without this file, the copy is as hard to detect as a snapshot.
    await shop.lan('cp -a root snapshot; rm snapshot/documents/copy-marker-time');
    await shop.startRoot();
    const [active, standby] = await shop.untilMirrored();
    await shop.setCable(standby, false);
    await shop.untilSale(Date.now() + 8_000);
    await Promise.all([active.cutPower(), shop.stopRoot()]);
    await shop.lan('rm -r root; mv snapshot root');
    await shop.startRoot();
    await Promise.all([
      shop.untilLogged(standby, 'the arbiter cannot decide'),
      shop.setCable(standby, true),
    ]);
    expect((await shop.pairAt(standby)).active).toBe(active.name);
    await active.powerOn();
    await shop.untilSale();
    expect((await shop.untilMirrored())[0]).toBe(active);
  },
);

test('a switch moves the site to the standby, and backups continue', OPTIONS, async () => {
  const [, standby] = await shop.untilMirrored();
  const boots = shop.boxes.map((box) => box.boots);
  await shop.until('the root reaches ulm', () => shop.tendril('--site ulm get nodes'));
  await atDesk('tendril site switch ulm');
  await shop.untilSale();
  expect((await shop.untilMirrored())[0]).toBe(standby);
  expect(shop.boxes.map((box) => box.boots)).toEqual(boots);
  await shop.tendril('volume snapshot shop --on ulm');
  await shop.until(
    'the root shows the backup',
    async () => (await shop.site()).releases[0].lastBackupMs,
  );
});

test(
  'offline, the active box continues alone, and its stale standby waits for a person',
  OPTIONS,
  async () => {
    const [active, standby] = await shop.untilMirrored();
    await shop.setUplink(false);
    const cutAtMs = Date.now();
    await shop.untilMirrored('manual');
    expect(Date.now() - cutAtMs).toBeLessThan(75_000);
    await shop.setCable(standby, false);
    await shop.untilSale(Date.now() + 8_000);
    await active.cutPower();
    await Promise.all([shop.setCable(standby, true), shop.setUplink(true)]);
    expect(await standby.sh('cat /proc/drbd')).toContain('ds:UpToDate/DUnknown');
    await throughout(
      'the standby stays one',
      async () => (await shop.pairAt(standby)).active === active.name,
      20_000,
    );
    expect(isQuiet(Date.now() - 19_000)()).toBe(true);

    await shop.until('ulm is offline', async () => (await shop.site()).state === 'offline');
    await atDesk('tendril site switch ulm --accept-loss');
    const lost = new Set(await shop.findLostSales());
    expect(lost.size).toBeGreaterThan(0);
    await active.powerOn();
    await untilState('diverged');
    const mount =
      'mount -t ext4 -o ro,noload $(losetup --read-only --find --show /var/lib/tendril-pair/mirror) /mnt';
    const file = active.name === 'box-c' ? '/disk/mirror' : '/mirror';
    const mounting = fromGuide(mount).replace('/mirror', file);
    expect(
      await active.sh(`${mounting}; find /mnt/volumes -name PG_VERSION; umount /mnt`),
    ).not.toBe('');
    await atDesk('tendril site pair ulm --discard-standby');
    expect((await shop.untilMirrored())[0]).toBe(standby);
    shop.sales.splice(0, Infinity, ...shop.sales.filter((sale) => !lost.has(sale)));
  },
);

test('with the router as the arbiter, the standby takes over offline', OPTIONS, async () => {
  await atDesk('tendril site pair ulm --offline router');
  await shop.setUplink(false);
  const [active, standby] = await shop.untilMirrored('router');
  await shop.setCable(active, false);
  await shop.untilSale(Date.now() + 2_000);
  expect((await shop.pairAt(standby)).active).toBe(standby.name);
  // The frozen box learns that it has lost, and reboots.
  const { boots } = active;
  await Promise.all([
    shop.setCable(active, true),
    shop.setUplink(true),
    active.untilBooted(boots + 1),
  ]);
  expect((await shop.untilMirrored())[0]).toBe(standby);
});

test(
  'if the uplink and the standby fail together, a person on site can continue',
  OPTIONS,
  async () => {
    await shop.tendril('site pair ulm --offline manual');
    const [active, standby] = await shop.untilMirrored();
    await shop.setUplink(false);
    await shop.setCable(standby, false);
    await throughout('writes are frozen', isQuiet(Date.now() + 1_000), 8_000);
    expect(await active.sh('tendril pair status')).toContain(`${standby.name} does not respond`);
    await active.sh(`tendril ${fromGuide('tendril pair take-over --accept-loss')}`);
    await shop.untilSale();
    await Promise.all([shop.setCable(standby, true), shop.setUplink(true)]);
    expect((await shop.untilMirrored())[0]).toBe(active);
  },
);

test('the standby takes over when the disk of the active box hangs', OPTIONS, async () => {
  const [active, standby] = await shop.untilMirrored();
  const { boots } = active;
  // A full system disk must not keep the standby from recording its term.
  await standby.sh('fallocate -l 9G /full || true; cat /dev/zero >>/full || true', WAIT_MS);
  // Without the bit for bus mastering, a PCI device finishes no request until the next reset.
  await active.sh(String.raw`for disk in vdc vda; do
    printf '\3' | dd of=/sys/block/$disk/device/../config bs=1 seek=4 conv=notrunc; done`);
  await active.untilBooted(boots + 1);
  await shop.untilSale();
  await standby.sh('rm /full');
  expect((await shop.untilMirrored())[0]).toBe(standby);
});

test('the kernel resets an active box whose agent hangs', OPTIONS, async () => {
  const [active, standby] = await shop.untilMirrored();
  await active.sh('kill -STOP $(systemctl show --value -p MainPID tendril)');
  await shop.untilLogged(active, 'softdog: Initiating system reboot');
  await shop.untilSale(Date.now() + 1_000);
  expect((await shop.untilMirrored())[0]).toBe(standby);
});

test('an upgrade takes the standby first', OPTIONS, async () => {
  const [active, standby] = await shop.untilMirrored();
  const file = await changePackage(shop.files.tarball, { version: '9.0.0' });
  await shop.tendril(`upgrade --file ${file}`);
  const changedAt = async (box: PairGuest, folder: string) =>
    Number(await box.sh(`grep -q 9.0.0 ${folder}/current; stat -c %Y ${folder}/current`));
  expect(await changedAt(standby, '/var/lib/tendril-pair/versions')).toBeLessThan(
    await changedAt(active, '/var/lib/tendril/versions'),
  );
  await shop.untilMirrored();
});

test('a reboot takes the standby first, which then takes over', OPTIONS, async () => {
  const [active, standby] = await shop.untilMirrored();
  const [activeBoots, standbyBoots] = [active.boots, standby.boots];
  const rebooting = shop.tendril('node reboot ulm/ulm');
  await standby.untilBooted(standbyBoots + 1);
  await shop.untilSale();
  expect(active.boots).toBe(activeBoots);
  expect(await rebooting).toContain('rebooted');
  expect(await shop.untilMirrored()).toEqual([standby, active]);
  expect([active.boots, standby.boots]).toEqual([activeBoots + 1, standbyBoots + 1]);
  expect((await shop.site()).software).toBe('9.0.0');
});

test('one command unpairs the site, and erases the standby', OPTIONS, async () => {
  const [active, standby] = await shop.untilMirrored();
  await atDesk('tendril site unpair ulm');
  database = `192.168.77.${11 + shop.boxes.indexOf(active)}`;
  shop.startTill(database);
  await shop.untilSale();
  await shop.until('the root shows no pair', async () => !(await shop.site()).pair);
  for (const box of [active, standby])
    expect(
      await box.sh('losetup -l; wipefs /dev/vdc; find /var/lib/tendril-pair -name mirror'),
    ).toBe('');
});

test('over a direct cable, a box that loses the LAN hands the site over', OPTIONS, async () => {
  const boxes = shop.boxes.filter(({ isOn }) => isOn);
  const isFirst = (box: PairGuest) => database.endsWith(`.${11 + shop.boxes.indexOf(box)}`);
  const [first, second] = (isFirst(must(boxes[0], 'a box')) ? boxes : boxes.toReversed()) as [
    PairGuest,
    PairGuest,
  ];
  await second.sh('systemctl stop tendril; rm -rf /var/lib/tendril /var/lib/tendril-pair');
  const token = await shop.tendril(
    `site pair ulm --address ${FLOATING}/24 --size 900Mi --cable eth1 --yes`,
  );
  await joinWith(second, token);
  database = FLOATING;
  shop.startTill();
  // The new box has the installed version, and first fetches the site's.
  expect(await shop.untilMirrored()).toEqual([first, second]);
  expect(await second.sh('wg show interfaces')).toBe('');
  expect(await second.sh('cat /sys/class/net/eth1/statistics/rx_bytes')).toMatch(/^\d{9,}$/);
  await Promise.all([shop.untilLogged(second, 'this box is active'), first.setCarrier(false)]);
  await shop.untilSale();
  await first.setCarrier(true);
  expect(await shop.untilMirrored()).toEqual([second, first]);
});
