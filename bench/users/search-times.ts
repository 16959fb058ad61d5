/**
 * VineIO's "time to migrate" and "time to replicate" (section 4.2.1). Both begin with the log line
 * in which a worker reports its need. All processes use the clock of this machine.
 */
import { must } from '../../src/core/base/assert.ts';
import { networkOf } from '../../src/core/base/networks.ts';
import type { LogLine } from '../../test/rig/tendril-process.ts';
import { type Experiment, TIMEOUT_MS } from './experiment.ts';

export interface SearchTimes {
  readonly neededAtMs: number;
  /** Until the point where the thesis stops its clock. */
  readonly searchMs: number;
  /** The orchestrator at which the search ended. */
  readonly decider: string;
}

export interface MoveTimes extends SearchTimes {
  /** Until the user had its first response from the other instance. */
  readonly servedMs: number;
}

/**
 * Delays the packets between a user and its instance. The search ends when the worker of that
 * instance has learned where the user goes.
 */
export async function timeMigration(
  experiment: Experiment,
  user: string,
  delayMs: number,
): Promise<MoveTimes> {
  const from = await experiment.untilServed(user, () => true);
  const network = networkOf(experiment.user(user).host.address);
  const sinceMs = Date.now();
  await experiment.network.setDelay(user, from, delayMs);
  const lineWith = (field: string) =>
    untilLogged(experiment, from, sinceMs, (line) => [line[field]].flat().includes(network));
  const neededAtMs = timeOfLine(await lineWith('networks'));
  const searchMs = timeOfLine(await lineWith('redirected')) - neededAtMs;
  await experiment.untilServed(user, (machine) => machine !== from);
  const servedMs = (await experiment.user(user).lastMovedAtMs()) - neededAtMs;
  let decider: string | undefined;
  for (const name of experiment.orchestratorsAbove(from)) {
    const events = await experiment.deployment.api(name).events();
    if (events.some(({ message }) => message.startsWith(`users of ${network} are directed `)))
      decider ??= name;
  }
  return { neededAtMs, searchMs, servedMs, decider: must(decider, `an event about ${user}`) };
}

interface ExpectedReplication {
  /** The machine that has had slow users or an overload since `sinceMs`. */
  readonly from: string;
  readonly need: 'latency' | 'overload';
  readonly sinceMs: number;
  /** The only free machine. */
  readonly to: string;
}

/**
 * The search ends when the target is "found and verified": it has accepted the new instance, and
 * its report has reached the orchestrator that decided.
 */
export async function timeReplication(
  experiment: Experiment,
  { from, need, sinceMs, to }: ExpectedReplication,
): Promise<SearchTimes> {
  const field = need === 'overload' ? 'resource' : 'networks';
  const neededAtMs = timeOfLine(
    await untilLogged(experiment, from, sinceMs, (line) => field in line),
  );
  const { instance } = await untilLogged(experiment, to, sinceMs, ({ msg }) => msg === 'started');
  // Each level appends a number to the id. The highest level at which the id is new has decided.
  const parts = String(instance).split('.');
  for (const [level, decider] of experiment.orchestratorsAbove(to).toReversed().entries()) {
    const id = parts.slice(0, level + 1).join('.');
    const find = () => experiment.watchOf(decider).acceptedAtMs(id);
    const atMs = await experiment.deployment.until(`${decider} shows ${id}`, find, TIMEOUT_MS);
    if (atMs >= neededAtMs) return { neededAtMs, searchMs: atMs - neededAtMs, decider };
  }
  throw new Error(`${to} accepted ${instance} before ${from} needed it`);
}

/** Resolves with the machine's first matching log line since `sinceMs`. */
function untilLogged(
  { deployment }: Experiment,
  machine: string,
  sinceMs: number,
  matches: (line: LogLine) => boolean,
): Promise<LogLine> {
  const find = () =>
    deployment.node(machine).log.find((line) => matches(line) && timeOfLine(line) >= sinceMs);
  return deployment.until(`${machine} logs the next step`, find, TIMEOUT_MS);
}

function timeOfLine({ time }: LogLine): number {
  return Date.parse(String(time));
}
