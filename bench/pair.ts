/**
 * Pairs: failover, lost sales, the cost of a commit, and the agent's memory (ADR 0049).
 *
 * Two boxes run Debian, the real package and a Compose project with Postgres, in QEMU without KVM.
 * A till on the host sells ten times a second. Emulation makes Node about 35 times slower, so a
 * failover is compared with a plain start of the same site in the same guest, from the start of the
 * unit to the first sale. The goal of 10 s more leaves 5 s of 15 for a start on real hardware.
 *
 * Each seeded round is a power cut or a partition, ends when the pair is mirrored again, and then
 * compares the database with the sales that the till saw acknowledged.
 *
 * For commits, the till sells without a pause. Bare DRBD is the same Postgres on the same devices,
 * with Tendril stopped on both boxes: first still inside WireGuard, then directly on the LAN.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Prng } from '../src/core/base/prng.ts';
import { lanAddressOf, mirrorAddressOf } from '../src/features/pairs/core/addresses.ts';
import type { PairGuest } from '../test/rig/pair-guest.ts';
import { FLOATING, PairShop } from '../test/rig/pair-shop.ts';
import { type Bench, type BenchContext, type Figure, figure, median } from './bench.ts';

const SEED = 1;
const FIRST_ADDRESS = '192.168.77.11';
const SAMPLE_MS = 4_000;

interface Round {
  readonly shop: PairShop;
  readonly active: PairGuest;
  readonly standby: PairGuest;
  /** From 0 to 1. */
  readonly chance: number;
}

/** A round that needs a failover takes two minutes in emulation. It returns how long that took. */
const ROUNDS: [count: number, name: string, play: (round: Round) => Promise<number | undefined>][] =
  [
    [
      3,
      'the active box loses power',
      async ({ active, shop }) => {
        const cutAtMs = Date.now();
        await active.cutPower();
        const tookMs = (await shop.untilSale(cutAtMs + 1_000)) - cutAtMs;
        await active.powerOn();
        return tookMs;
      },
    ],
    [
      1,
      'both lose power, and the standby returns first',
      async ({ active, shop, standby }) => {
        await Promise.all([active.cutPower(), standby.cutPower()]);
        await standby.powerOn();
        await shop.untilSale();
        await active.powerOn();
      },
    ],
    [
      3,
      'the standby loses power',
      async ({ standby }) => {
        await standby.cutPower();
        await standby.powerOn();
      },
    ],
    [
      1,
      'the active box is cut off',
      async ({ active, shop }) => {
        const { boots } = active;
        await shop.setCable(active, false);
        await shop.untilSale(Date.now() + 1_000);
        await Promise.all([shop.setCable(active, true), active.untilBooted(boots + 1)]);
      },
    ],
    [
      11,
      'the boxes lose each other, but not the parent',
      async ({ chance, shop }) => {
        await shop.setIsolated(true);
        await delay(1_000 + chance * 7_000);
        await shop.setIsolated(false);
      },
    ],
    [
      11,
      'the standby is cut off',
      async ({ chance, shop, standby }) => {
        await shop.setCable(standby, false);
        await delay(1_000 + chance * 7_000);
        await shop.setCable(standby, true);
      },
    ],
  ];

export const pair: Bench = {
  async run(context) {
    const shop = new PairShop();
    try {
      context.logProgress('starting a one-box shop');
      const first = await shop.open();
      shop.startTill(FIRST_ADDRESS);
      const plainMs = await timePlainStart(shop, first);
      context.logProgress(`a plain start takes ${plainMs} ms; pairing`);
      const [token, second] = await Promise.all([
        shop.tendril(`site pair ulm --address ${FLOATING}/24 --size 600Mi --yes`),
        shop.addBox('box-b'),
      ]);
      await second.startTendril('--pair', token.trim());
      shop.startTill();
      const faults = await playRounds(shop, plainMs, context);
      const memory = await Promise.all(shop.boxes.map(readAgentMegabytes));
      return [
        ...faults,
        figure(
          { name: 'resident memory of the larger agent', unit: 'MB', goal: { atMost: 60 } },
          memory,
          (all) => Math.max(...all),
        ),
        ...(await compareCommits(shop)),
      ];
    } finally {
      await shop.close();
    }
  },
};

async function timePlainStart(shop: PairShop, box: PairGuest): Promise<number> {
  const link = '/etc/systemd/system/multi-user.target.wants/tendril.service';
  await shop.untilSale();
  await box.sh(`mv ${link} /; sync`);
  await box.cutPower();
  await box.powerOn();
  await box.sh(`mv /tendril.service ${link}; sync`);
  const startedAtMs = Date.now();
  await box.sh('systemctl start --no-block tendril');
  return (await shop.untilSale(startedAtMs)) - startedAtMs;
}

async function playRounds(
  shop: PairShop,
  plainMs: number,
  context: BenchContext,
): Promise<Figure[]> {
  const random = new Prng(SEED);
  // The timed rounds come first, while the machine is as it was for the plain start.
  const rounds = ROUNDS.flatMap(([count, name, play], row) =>
    Array.from({ length: context.isQuick ? 1 : count }, () => ({
      name,
      play,
      at: row && random.next(),
    })),
  ).sort((one, other) => one.at - other.at);
  const [failoversMs, lost] = [[] as number[], new Set<number>()];
  for (const [index, { name, play }] of rounds.entries()) {
    const [active, standby] = await shop.untilMirrored();
    await shop.untilSale();
    await delay(random.next() * 1_000);
    const tookMs = await play({ shop, active, standby, chance: random.next() });
    if (tookMs !== undefined) failoversMs.push(tookMs);
    await shop.untilSale(Date.now() + 2_000);
    await shop.untilMirrored();
    for (const sale of await shop.findLostSales()) lost.add(sale);
    context.logProgress(`round ${index + 1}, ${name}: ${lost.size} lost; ${tookMs ?? '-'} ms`);
  }
  return [
    figure({ name: 'plain start to the first sale, emulated', unit: 's' }, [plainMs / 1_000]),
    figure(
      { name: 'power cut to the first sale, emulated', unit: 's' },
      failoversMs.map((ms) => ms / 1_000),
    ),
    figure(
      { name: 'failover beyond a plain start', unit: 's', goal: { atMost: 10 } },
      failoversMs.map((ms) => (ms - plainMs) / 1_000),
    ),
    figure(
      {
        name: `acknowledged sales lost in ${rounds.length} rounds of power cuts and partitions`,
        unit: '',
        goal: { atMost: 0 },
        comparison: `of ${shop.sales.length} sales`,
      },
      [lost.size],
    ),
  ];
}

async function readAgentMegabytes(box: PairGuest): Promise<number> {
  const status = await box.sh('cat /proc/$(systemctl show --value -p MainPID tendril)/status');
  return (Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) * 1_024) / 1e6;
}

async function compareCommits(shop: PairShop): Promise<Figure[]> {
  const boxes = await shop.untilMirrored();
  shop.startTill(FLOATING, 0);
  const paired = await sampleCommits(shop);
  for (const box of boxes) await box.sh('systemctl stop tendril');
  const encrypted = await sampleCommits(shop);
  await Promise.all(boxes.map(moveMirrorToLan));
  const isInSync = async () => (await boxes[0].sh('cat /proc/drbd')).includes('UpToDate/UpToDate');
  await shop.until('DRBD is in sync on the LAN', isInSync);
  const bare = await sampleCommits(shop);
  const compare = (name: string, others: number[], goal?: { atLeast: number }) =>
    figure(
      { name, unit: '×', goal, comparison: `${median(paired)} and ${median(others)} a second` },
      paired.map((rate) => rate / median(others)),
    );
  return [
    compare('commits a second, against bare DRBD', bare, { atLeast: 0.9 }),
    compare('commits a second, against bare DRBD inside WireGuard', encrypted),
  ];
}

async function sampleCommits(shop: PairShop): Promise<number[]> {
  await shop.untilSale(Date.now() + SAMPLE_MS);
  const rates: number[] = [];
  while (rates.length < 5) {
    const before = shop.sales.length;
    await delay(SAMPLE_MS);
    rates.push((shop.sales.length - before) / (SAMPLE_MS / 1_000));
  }
  return rates;
}

async function moveMirrorToLan(box: PairGuest): Promise<void> {
  const { partner, self } = JSON.parse(await box.sh('cat /var/lib/tendril-pair/pair.json'));
  const ends = (addressOf: typeof lanAddressOf) =>
    `${addressOf(self.id)}:7789 ${addressOf(partner.id)}:7789`;
  await box.sh(`drbdsetup disconnect ${ends(mirrorAddressOf)} --force
    drbdsetup connect tendril ${ends(lanAddressOf)} --protocol=C --connect-int=4`);
}
