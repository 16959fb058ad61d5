/**
 * Members of a cluster as real processes, each in a network of its own. One after the other is cut
 * off, until all others know that it is dead. Agents of Serf run beside them, if it is installed.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { must } from '../../src/core/base/assert.ts';
import { Network, type NetworkHost } from '../../test/rig/network.ts';
import { monotonicMs } from '../monotonic-clock.ts';
import { measureIdle, valuesOf } from '../process-usage.ts';
import { Subprocess } from '../subprocess/subprocess.ts';
import type { GossipMemberSettings, VerdictQuery } from './member.ts';
import { isSerfPossible, SerfAgent } from './serf-agent.ts';

const PORT = 7443;
const MEMBERS = 8;
const RUNS = 32;
const IDLE_MINUTES = 1;
/** The link between two members: half a millisecond in each direction. */
const DELAY_MS = 0.5;
/**
 * The pause after a member is back, at random. It needs some seconds until it trusts its own
 * hearing again.
 */
const PAUSE_MS = [10_000, 12_000] as const;

export interface CutOffTimes {
  /** The processor time of members that only gossip, in percent of a core. */
  readonly idlePercent: readonly number[];
  readonly gossipMs: readonly number[];
  /** Empty without Serf. */
  readonly serfMs: readonly number[];
}

interface Host {
  readonly name: string;
  readonly network: NetworkHost;
  readonly member: Subprocess;
  serf: SerfAgent | null;
}

export async function timeCutOffs(logProgress: (line: string) => void): Promise<CutOffTimes> {
  const network = await Network.open();
  const hosts: Host[] = [];
  try {
    for (let number = 1; number <= MEMBERS; number += 1) {
      const name = `m${number}`;
      const host = await network.add(name);
      hosts.push({
        name,
        network: host,
        member: new Subprocess('gossip-member', host.command),
        serf: null,
      });
    }
    for (const [at, one] of hosts.entries())
      for (const other of hosts.slice(at + 1))
        await network.setDelay(one.name, other.name, DELAY_MS);
    await startMembers(hosts);
    logProgress(`measuring ${MEMBERS} idle members for ${IDLE_MINUTES} min`);
    const pids = hosts.map(({ member }) => member.pid);
    const idlePercent = valuesOf(await measureIdle(pids, IDLE_MINUTES), 'cpuPercent');
    if (isSerfPossible()) await startSerf(hosts);
    const times: { gossipMs: number; serfMs: number }[] = [];
    for (let run = 0; run < RUNS; run += 1) {
      const [shortestMs, longestMs] = PAUSE_MS;
      await delay(shortestMs + Math.random() * (longestMs - shortestMs));
      times.push(await cutOff(network, hosts, must(hosts[run % MEMBERS], 'a host')));
      logProgress(`run ${run + 1} of ${RUNS}: ${JSON.stringify(times.at(-1))}`);
    }
    return {
      idlePercent,
      gossipMs: times.map(({ gossipMs }) => gossipMs),
      serfMs: isSerfPossible() ? times.map(({ serfMs }) => serfMs) : [],
    };
  } finally {
    await Promise.all(hosts.flatMap(({ member, serf }) => [member.kill(), serf?.stop()]));
    await network.close();
  }
}

async function startMembers(hosts: readonly Host[]): Promise<void> {
  const members = hosts.map(({ name, network }) => ({
    name,
    address: `${network.address}:${PORT}`,
  }));
  const startMs = monotonicMs();
  for (const { name, member } of hosts)
    await member.call('start', { name, port: PORT, members } satisfies GossipMemberSettings);
  await Promise.all(
    hosts.map(({ member }) => timeOf(member, { type: 'allKnown', member: null, afterMs: startMs })),
  );
}

async function startSerf(hosts: readonly Host[]): Promise<void> {
  const [first] = hosts;
  for (const host of hosts) {
    const seed = host === first ? null : must(first, 'a host').network.address;
    host.serf = new SerfAgent(host.network, host.name, seed);
  }
  for (const host of hosts)
    await latest(hosts, host, ({ serf }) => serf?.timeOf('Join', host.name, 0));
}

/** The times until the last of the others knows that this one is dead. */
async function cutOff(
  network: Network,
  hosts: readonly Host[],
  victim: Host,
): Promise<{ readonly gossipMs: number; readonly serfMs: number }> {
  const { name } = victim;
  const cutMs = monotonicMs();
  await network.cut([name]);
  const [deadMs, failedMs] = await Promise.all([
    latest(hosts, victim, ({ member }) =>
      timeOf(member, { type: 'memberDead', member: name, afterMs: cutMs }),
    ),
    latest(hosts, victim, ({ serf }) => serf?.timeOf('Failed', name, cutMs)),
  ]);
  const healMs = monotonicMs();
  await network.heal();
  await Promise.all([
    latest(hosts, victim, ({ member }) =>
      timeOf(member, { type: 'memberAlive', member: name, afterMs: healMs }),
    ),
    latest(hosts, victim, ({ serf }) => serf?.timeOf('Join', name, healMs)),
  ]);
  return { gossipMs: deadMs - cutMs, serfMs: failedMs - cutMs };
}

/** The latest of the times of all hosts but one. */
async function latest(
  hosts: readonly Host[],
  except: Host,
  timeOfHost: (host: Host) => Promise<number> | undefined,
): Promise<number> {
  const times = await Promise.all(hosts.filter((host) => host !== except).map(timeOfHost));
  return Math.max(...times.map((time) => time ?? 0));
}

function timeOf(member: Subprocess, question: VerdictQuery): Promise<number> {
  return member.call('timeOf', question);
}
