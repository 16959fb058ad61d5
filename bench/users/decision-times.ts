/**
 * How long the orchestrator takes to decide what users need, and how long until they notice. The
 * need is a log line of the worker that has measured it. The decision is an event or a decision
 * record. All processes use the clock of this machine.
 */
import { must } from '../../src/core/base/assert.ts';
import { networkOf } from '../../src/core/base/networks.ts';
import type { EventView } from '../../src/core/model/views/views.ts';
import type { LogLine } from '../../test/rig/tendril-process.ts';
import { type Experiment, ROOT } from './experiment.ts';

/** Users are slow, or their machine is overloaded. */
type Need = 'latency' | 'overload';

export interface ResponseTimes {
  /** The machine where the need was measured. */
  readonly from: string;
  readonly decidedMs: number;
  /** Until a user had got the address of the other instance. */
  readonly answeredMs: number;
}

const DECISIONS_READ = 50;

/** Delays the packets between a user and its instance until the user gets another instance. */
export async function timeMigration(
  experiment: Experiment,
  user: string,
  delayMs: number,
): Promise<ResponseTimes> {
  const slow = await experiment.untilServed(user, () => true);
  await experiment.network.setDelay(user, slow, delayMs);
  await experiment.untilServed(user, (machine) => machine !== slow);
  const { address } = experiment.user(user).host;
  const events = await experiment.deployment.api(ROOT).events();
  const isMove = ({ message }: EventView) =>
    message.startsWith(`users of ${networkOf(address)} are directed `);
  const { atMs } = must(events.findLast(isMove), `an event about ${user}`);
  return timesOf(experiment, { from: slow, need: 'latency', decidedAtMs: atMs, user });
}

export interface TimedAddition {
  readonly service: string;
  /** Where the need is measured. */
  readonly from: string;
  readonly need: Need;
  /** The machine that gets the new instance, and a user beside it. */
  readonly to: string;
  readonly user: string;
}

export async function timeAddition(
  experiment: Experiment,
  { from, need, service, to, user }: TimedAddition,
): Promise<ResponseTimes> {
  await experiment.untilServed(user, (machine) => machine === to);
  const records = await experiment.deployment.api(ROOT).decisions(DECISIONS_READ);
  const isAddition = (record: { readonly service: string; readonly cause: string }) =>
    record.service === service && record.cause === need;
  const { atMs } = must(records.findLast(isAddition), `a decision record for ${user}`);
  return timesOf(experiment, { from, need, decidedAtMs: atMs, user });
}

interface DecidedNeed {
  readonly from: string;
  readonly need: Need;
  readonly decidedAtMs: number;
  readonly user: string;
}

async function timesOf(
  experiment: Experiment,
  { decidedAtMs, from, need, user }: DecidedNeed,
): Promise<ResponseTimes> {
  const network = networkOf(experiment.user(user).host.address);
  const isNeed = ({ networks, resource }: LogLine) =>
    need === 'overload'
      ? resource !== undefined
      : Array.isArray(networks) && networks.includes(network);
  const neededAtMs = experiment.deployment
    .node(from)
    .log.filter(isNeed)
    .map(({ time }) => Date.parse(String(time)))
    .findLast((atMs) => atMs <= decidedAtMs);
  const answer = must((await experiment.user(user).addresses()).at(-1), 'an answer of DNS');
  const startMs = must(neededAtMs, `a log line of ${from} about ${need}`);
  return { from, decidedMs: decidedAtMs - startMs, answeredMs: answer.atMs - startMs };
}
