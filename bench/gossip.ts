/**
 * SWIM with Lifeguard (ADR 0048): how soon the members of a new cluster know each other, how often
 * healthy members are declared dead, and how soon a cluster knows that a member is cut off.
 *
 * The first part needs root, for eight network namespaces with round trips of a millisecond. Each
 * has a process that only gossips, and an agent of Serf if Debian's package `serf` is installed.
 *
 * The figures:
 *  - member cut off until all others know: all packets of one member after the other are dropped,
 *    32 times, at random moments. The time ends when the last of the seven others takes it for
 *    dead.
 *  - Serf: `serf agent -profile=lan` in the same namespaces, for the same cuts.
 *  - processor time of an idle member: of processes that do nothing else, for a minute.
 *  - until each knows all: simulated: all members start at once, and 2 % of the datagrams are lost.
 *  - healthy members declared dead: simulated, as in the Lifeguard paper: one member in ten can
 *    neither send nor receive for 1 to 10 s, works for 1 to 10 s, and so on, while its timers go
 *    on. Each time that a member declares one of the others dead counts.
 */
import { FIRST_PROBE_INTERVAL_MS } from '../src/core/swim/timing.ts';
import { countFalseDeaths, timeFormation } from '../src/sim/gossip/healthy-runs.ts';
import { type Bench, type BenchContext, type Figure, figure } from './bench.ts';
import { timeCutOffs } from './gossip/cut-off.ts';

const FORMATIONS = [
  { members: 1_000, seeds: 5 },
  { members: 10_000, seeds: 1 },
] as const;
const FALSE_DEATHS = { members: 100, minutes: 10 } as const;
const FALSE_DEATH_SEEDS = 3;
const BLOCKED = 'one member in ten blocked for 1 to 10 s at a time, 2 % loss';

export const gossip: Bench = {
  run: async (context) => [
    ...(await measureCutOffs(context)),
    ...(await measureFormations(context)),
    ...(await measureFalseDeaths(context)),
  ],
};

async function measureCutOffs({ logProgress }: BenchContext): Promise<readonly Figure[]> {
  const { idlePercent, gossipMs, serfMs } = await timeCutOffs(logProgress);
  const seconds = (times: readonly number[]) => times.map((ms) => ms / 1_000);
  const name = 'member cut off until all others know, 8 members';
  return [
    figure({ name, unit: 's', goal: { atMost: 2 } }, seconds(gossipMs)),
    ...(serfMs.length === 0
      ? []
      : [
          figure(
            { name: 'for comparison: serf agent -profile=lan, at the same time', unit: 's' },
            seconds(serfMs),
          ),
        ]),
    figure(
      { name: 'processor time of an idle member, gossip alone', unit: '% of a core' },
      idlePercent,
    ),
  ];
}

async function measureFormations({ logProgress }: BenchContext): Promise<readonly Figure[]> {
  const figures: Figure[] = [];
  for (const { members, seeds } of FORMATIONS) {
    const periods: number[] = [];
    for (let seed = 1; seed <= seeds; seed += 1) {
      logProgress(`${members} members, seed ${seed}`);
      periods.push((await timeFormation(members, seed)).periods);
    }
    const name = `${members.toLocaleString('en')} members until each knows all (simulated)`;
    const goal = { atMost: Math.floor(3 * Math.log2(members)) };
    const comparison = `3 log2 N; a period takes ${FIRST_PROBE_INTERVAL_MS} ms`;
    figures.push(figure({ name, unit: 'gossip periods', goal, comparison }, periods));
  }
  return figures;
}

async function measureFalseDeaths({ logProgress }: BenchContext): Promise<readonly Figure[]> {
  const count = async (hasLifeguard: boolean): Promise<readonly number[]> => {
    const deaths: number[] = [];
    for (let seed = 1; seed <= FALSE_DEATH_SEEDS; seed += 1) {
      logProgress(`false deaths ${hasLifeguard ? 'with' : 'without'} Lifeguard, seed ${seed}`);
      deaths.push((await countFalseDeaths({ ...FALSE_DEATHS, seed, hasLifeguard })).deaths);
    }
    return deaths;
  };
  const plain = await count(false);
  const lifeguard = await count(true);
  const { members, minutes } = FALSE_DEATHS;
  const unit = `in ${minutes} min`;
  return [
    figure(
      {
        name: `healthy members declared dead, ${members} members, ${BLOCKED} (simulated)`,
        unit,
        goal: { atMost: Math.floor(Math.min(...plain) / 50) },
        comparison: '1/50 of SWIM without Lifeguard, as in the Lifeguard paper',
      },
      lifeguard,
      (all) => Math.max(...all),
    ),
    figure({ name: 'the same without Lifeguard', unit }, plain),
  ];
}
