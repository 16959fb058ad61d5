/**
 * Pairs: failover, lost sales, the cost of a commit, and the agent's memory (ADR 0049).
 *
 * Two boxes run Debian, the real package and a Compose project with Postgres, in QEMU without KVM.
 * A till on the host sells ten times a second. Emulation makes Node about 35 times slower, so a
 * failover is compared with a plain start of the same site in the same guest, from the start of the
 * unit to the first sale. The goal of 10 s more leaves 5 s of 15 for a start on real hardware. The
 * speed of a shared host can halve for a minute, so the fastest of four runs of each is compared.
 *
 * Each seeded round is a power cut or a partition, ends when the pair is mirrored again, and then
 * compares the database with the sales that the till saw acknowledged.
 *
 * For commits, the till sells without a pause, and two conditions take turns. First, Tendril runs
 * or is paused on both boxes. Then it is stopped, and DRBD runs inside WireGuard or directly on the
 * LAN. The product of the two ratios compares a pair with bare DRBD.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Prng } from '../src/core/base/prng.ts';
import { lanAddressOf, mirrorAddressOf } from '../src/features/pairs/core/addresses.ts';
import type { PairGuest } from '../test/rig/pair-guest.ts';
import { FLOATING, PairShop } from '../test/rig/pair-shop.ts';
import { type Bench, type BenchContext, type Figure, figure, median } from './bench.ts';

const SEED = 1;
const FIRST_ADDRESS = '192.168.77.11';
const SAMPLE_MS = 3_000;
const TIMED_RUNS = 4;
const TURNS = 5;

interface Round {
  readonly shop: PairShop;
  readonly active: PairGuest;
  readonly standby: PairGuest;
  /** From 0 to 1. */
  readonly chance: number;
}

interface Timing {
  readonly takeoverMs: number;
  readonly failoverMs: number;
}

/** A round that needs a failover takes two minutes in emulation. It returns how long that took. */
const ROUNDS: [count: number, name: string, play: (round: Round) => Promise<Timing | undefined>][] =
  [
    [
      TIMED_RUNS,
      'the active box loses power',
      async ({ active, shop, standby }) => {
        const cutAtMs = Date.now();
        await Promise.all([shop.untilLogged(standby, 'this box is active'), active.cutPower()]);
        const takeoverMs = Date.now() - cutAtMs;
        const failoverMs = (await shop.untilSale(cutAtMs + 1_000)) - cutAtMs;
        await active.powerOn();
        return { takeoverMs, failoverMs };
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
      10,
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
      const plainMs: number[] = [];
      while (plainMs.length < (context.isQuick ? 1 : TIMED_RUNS))
        plainMs.push(await timePlainStart(shop, first));
      context.logProgress(`a plain start takes ${plainMs.join(', ')} ms; pairing`);
      const [token, second] = await Promise.all([
        shop.tendril(`site pair ulm --address ${FLOATING}/24 --size 600Mi --yes`),
        shop.addBox('box-b'),
      ]);
      await second.startTendril('--pair', token.trim());
      shop.startTill();
      const faults = await playRounds(shop, plainMs, context);
      return [...faults, ...(await measureMemory(shop)), ...(await compareCommits(shop))];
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
  plainMs: readonly number[],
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
  const [takeoversMs, failoversMs, lost] = [[] as number[], [] as number[], new Set<number>()];
  for (const [index, { name, play }] of rounds.entries()) {
    const [active, standby] = await shop.untilMirrored();
    await shop.untilSale();
    await delay(random.next() * 1_000);
    const took = await play({ shop, active, standby, chance: random.next() });
    if (took) takeoversMs.push(took.takeoverMs);
    if (took) failoversMs.push(took.failoverMs);
    await shop.untilSale(Date.now() + 2_000);
    await shop.untilMirrored();
    for (const sale of await shop.findLostSales()) lost.add(sale);
    context.logProgress(
      `round ${index + 1}, ${name}: ${lost.size} lost; ${took?.failoverMs ?? '-'} ms`,
    );
  }
  const seconds = (all: readonly number[]) => all.map((ms) => ms / 1_000);
  return [
    figure({ name: 'power cut until the standby is active', unit: 's' }, seconds(takeoversMs)),
    figure({ name: 'plain start to the first sale, emulated', unit: 's' }, seconds(plainMs)),
    figure({ name: 'power cut to the first sale, emulated', unit: 's' }, seconds(failoversMs)),
    figure(
      { name: 'fastest failover beyond the fastest plain start', unit: 's', goal: { atMost: 10 } },
      seconds([Math.min(...failoversMs) - Math.min(...plainMs)]),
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

async function measureMemory({ boxes }: PairShop): Promise<Figure[]> {
  const agent = '/proc/$(systemctl show --value -p MainPID tendril)';
  const megabytes = (field: string) => (status: string) =>
    (Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]) * 1_024) / 1e6;
  const agents = await Promise.all(boxes.map((box) => box.sh(`cat ${agent}/status`)));
  const print = `process.stdout.write(fs.readFileSync('/proc/self/status'))`;
  const empty = await Promise.all(boxes.map((box) => box.sh(`${agent}/exe -e "${print}"`)));
  const larger = (all: readonly number[]) => Math.max(...all);
  const comparison = `an empty Node: ${Math.round(larger(empty.map(megabytes('VmRSS'))))} MB`;
  return [
    figure(
      { name: 'resident memory of the larger agent', unit: 'MB', goal: { atMost: 60 }, comparison },
      agents.map(megabytes('VmRSS')),
      larger,
    ),
    figure(
      { name: "the same, without the pages of Node's executable and libraries", unit: 'MB' },
      agents.map(megabytes('RssAnon')),
      larger,
    ),
  ];
}

async function compareCommits(shop: PairShop): Promise<Figure[]> {
  const boxes = await shop.untilMirrored();
  const onBoth = (script: string) => Promise.all(boxes.map((box) => box.sh(script)));
  const isInSync = async () => (await boxes[0].sh('cat /proc/drbd')).includes('UpToDate/UpToDate');
  shop.startTill(FLOATING, 0);
  const tendril = await takeTurns(shop, (isBare) =>
    onBoth(`killall -${isBare ? 'STOP' : 'CONT'} node-MainThread`),
  );
  for (const box of boxes) await box.sh('systemctl stop tendril');
  const wireGuard = await takeTurns(shop, async (isBare) => {
    await Promise.all(boxes.map((box) => moveMirror(box, isBare)));
    await shop.until('DRBD is in sync', isInSync);
  });
  return [
    figure({ name: 'commits a second, with and without Tendril', unit: '×' }, tendril),
    figure({ name: 'commits a second, with and without WireGuard', unit: '×' }, wireGuard),
    figure({ name: 'commits a second, against bare DRBD', unit: '×', goal: { atLeast: 0.9 } }, [
      median(tendril) * median(wireGuard),
    ]),
  ];
}

/** Resolves with the ratios of the commits in the usual condition to those in the bare one. */
async function takeTurns(
  shop: PairShop,
  setBare: (isBare: boolean) => Promise<unknown>,
): Promise<number[]> {
  const countSales = async () => {
    await shop.untilSale(Date.now() + 1_000);
    const before = shop.sales.length;
    await delay(SAMPLE_MS);
    return shop.sales.length - before;
  };
  const ratios: number[] = [];
  while (ratios.length < TURNS) {
    const usual = await countSales();
    await setBare(true);
    ratios.push(usual / (await countSales()));
    await setBare(false);
  }
  return ratios;
}

async function moveMirror(box: PairGuest, isToLan: boolean): Promise<void> {
  const { partner, self } = JSON.parse(await box.sh('cat /var/lib/tendril-pair/pair.json'));
  const ends = [mirrorAddressOf, lanAddressOf].map(
    (addressOf) => `${addressOf(self.id)}:7789 ${addressOf(partner.id)}:7789`,
  );
  const [from, to] = isToLan ? ends : ends.toReversed();
  await box.sh(`drbdsetup disconnect ${from} --force
    drbdsetup connect tendril ${to} --protocol=C --connect-int=2`);
}
