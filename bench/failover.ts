/**
 * The time without a leader, beside etcd.
 *
 * Three voters, each a process with its own disk. A proxy delays all data between them by half a
 * millisecond in each direction; the table shows the resulting round trip. The leader is killed
 * with SIGKILL 100 times, and stopped with SIGSTOP 40 times. A client asks one member after the
 * other every 5 ms. The time ends when its value is committed.
 *
 * The figures:
 *  - leader killed: the process has died: its connections end, and the others do not wait for a
 *    timeout.
 *  - leader stopped: the machine has lost power: its connections stay open, but it sends nothing.
 *  - etcd: three members of Debian's package with default times (heartbeat 100 ms, election 1,000
 *    ms), with the same proxy and client, at the same time.
 *
 * The client uses etcd's `Put` over gRPC. The replicas of this benchmark answer it from Tendril's
 * log and a map.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { type Bench, type BenchContext, type Figure, figure, median, p99 } from './bench.ts';
import { EtcdBenchGroup } from './group/etcd-group.ts';
import { BenchGroup } from './group/group.ts';
import { DelayedLinks } from './links/delayed-links.ts';
import type { ProbeRequest } from './load/put-probe.ts';
import { monotonicMs } from './monotonic-clock.ts';
import { cumulativeShares, linePlot } from './plot/plot.ts';
import { roundUp } from './plot/scale.ts';
import { Subprocess } from './subprocess/subprocess.ts';

const ROUND_TRIP_MS = 1;
const VALUE_BYTES = 256;
const KILLS = 100;
const STOPS = 40;
/**
 * Random pause before each signal, up to this time. So the signals are spread evenly between two
 * heartbeats.
 */
const PAUSE_MAX_MS = 200;
const TITLE = 'Time from the loss of the leader to the next commit, three voters';
const GOAL = { medianMs: 250, p99Ms: 500 } as const;

/** A replicated log whose leader is killed or stopped repeatedly. */
interface ReplicatedLog {
  readonly name: string;
  readonly ports: readonly number[];
  /** Resolves with the leader when all replicas follow it. */
  readonly waitForLeader: () => Promise<LeaderProcess>;
}

interface LeaderProcess {
  readonly signal: (signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT') => void;
  /** Resolves when the process has ended. */
  readonly waitForExit: () => Promise<void>;
  readonly restart: () => Promise<void>;
}

interface Outages {
  readonly killed: number[];
  readonly stopped: number[];
}

export const failover: Bench = {
  async run(context) {
    const links = await DelayedLinks.open(ROUND_TRIP_MS);
    const openLink = (port: number): Promise<number> => links.openLink(port);
    const group = await BenchGroup.open({ voters: 3, program: 'store-replica', openLink });
    const etcd = await EtcdBenchGroup.start(openLink);
    try {
      const [tendrilOutages, etcdOutages] = await Promise.all([
        measureOutages(tendrilLog(group), context),
        measureOutages(etcdLog(etcd), context),
      ]);
      context.savePlot('failover', TITLE, plotOf(tendrilOutages, etcdOutages));
      return figuresOf(tendrilOutages, etcdOutages, links.roundTripMs);
    } finally {
      await Promise.all([group.close(), etcd.stop(), links.close()]);
    }
  },
};

async function measureOutages(log: ReplicatedLog, { logProgress }: BenchContext): Promise<Outages> {
  const probe = new Subprocess('put-probe');
  const request: ProbeRequest = { ports: log.ports, valueBytes: VALUE_BYTES };
  const outages: Outages = { killed: [], stopped: [] };
  const measureOutage = async (
    leader: LeaderProcess,
    signal: 'SIGKILL' | 'SIGSTOP',
  ): Promise<number> => {
    await probe.call<number>('probe', request);
    await delay(Math.random() * PAUSE_MAX_MS);
    const startMs = monotonicMs();
    leader.signal(signal);
    return (await probe.call<number>('probe', request)) - startMs;
  };
  try {
    for (let run = 1; run <= KILLS; run += 1) {
      if (run % 10 === 1) logProgress(`${log.name}: kill ${run} of ${KILLS}`);
      const leader = await log.waitForLeader();
      outages.killed.push(await measureOutage(leader, 'SIGKILL'));
      await leader.waitForExit();
      await leader.restart();
    }
    for (let run = 1; run <= STOPS; run += 1) {
      if (run % 10 === 1) logProgress(`${log.name}: stop ${run} of ${STOPS}`);
      const leader = await log.waitForLeader();
      outages.stopped.push(await measureOutage(leader, 'SIGSTOP'));
      leader.signal('SIGCONT');
    }
    return outages;
  } finally {
    await probe.kill();
  }
}

function tendrilLog(group: BenchGroup): ReplicatedLog {
  return {
    name: 'Tendril',
    ports: group.replicas.map(({ putPort }) => putPort),
    async waitForLeader() {
      const leader = await group.waitForLeader();
      const subprocess = group.subprocessOf(leader);
      return {
        signal: (signal) => subprocess.signal(signal),
        waitForExit: () => subprocess.kill(),
        restart: () => group.start(leader),
      };
    },
  };
}

function etcdLog(group: EtcdBenchGroup): ReplicatedLog {
  return {
    name: 'etcd',
    ports: group.etcd.members.map(({ port }) => port),
    async waitForLeader() {
      const leader = await group.waitForLeader();
      const { pid } = leader;
      return {
        signal: (signal) => process.kill(pid, signal),
        waitForExit: () => leader.kill(),
        restart: () => leader.run(),
      };
    },
  };
}

function figuresOf(tendril: Outages, etcd: Outages, roundTripMs: number): readonly Figure[] {
  const killed = 'leader killed to the next commit';
  const stopped = 'leader stopped, connections open, to the next commit';
  const compareWithEtcd = (
    name: string,
    tendrilMs: readonly number[],
    etcdMs: readonly number[],
  ): Figure[] => [
    figure({ name: `${name}: etcd, median`, unit: 'ms' }, etcdMs),
    figure({ name: `${name}: etcd, 99th percentile`, unit: 'ms' }, etcdMs, p99),
    figure({ name: `${name}: ratio of the medians, Tendril to etcd`, unit: '×' }, [
      median(tendrilMs) / median(etcdMs),
    ]),
  ];
  return [
    figure(
      {
        name: `${killed}, median`,
        unit: 'ms',
        goal: { atMost: GOAL.medianMs },
      },
      tendril.killed,
    ),
    figure(
      { name: `${killed}, 99th percentile`, unit: 'ms', goal: { atMost: GOAL.p99Ms } },
      tendril.killed,
      p99,
    ),
    ...compareWithEtcd('leader killed', tendril.killed, etcd.killed),
    figure({ name: `${stopped}, median`, unit: 'ms' }, tendril.stopped),
    figure({ name: `${stopped}, 99th percentile`, unit: 'ms' }, tendril.stopped, p99),
    ...compareWithEtcd('leader stopped', tendril.stopped, etcd.stopped),
    figure({ name: 'round trip between voters', unit: 'ms' }, [roundTripMs]),
  ];
}

function plotOf(tendril: Outages, etcd: Outages): string {
  const all = [...tendril.killed, ...tendril.stopped, ...etcd.killed, ...etcd.stopped];
  return linePlot({
    title: TITLE,
    x: {
      label: 'time without a commit, ms',
      scale: 'log',
      from: 10,
      to: roundUp(Math.max(...all)),
    },
    y: { label: 'share of the losses, %', scale: 'linear', from: 0, to: 100 },
    series: [
      { name: 'Tendril, killed', colour: 0, points: cumulativeShares(tendril.killed) },
      {
        name: 'Tendril, stopped',
        colour: 0,
        isDashed: true,
        points: cumulativeShares(tendril.stopped),
      },
      { name: 'etcd, killed', colour: 1, points: cumulativeShares(etcd.killed) },
      { name: 'etcd, stopped', colour: 1, isDashed: true, points: cumulativeShares(etcd.stopped) },
    ],
    marks: [
      { x: GOAL.medianMs, y: 50, text: 'goal' },
      { x: GOAL.p99Ms, y: 99, text: 'goal' },
    ],
  });
}
