/** How a box asks the parent, or the router, whether it may continue alone. */
import { type ChildProcess, spawn } from 'node:child_process';
import { ENV } from '../../../../adapters/shared/networks/network-programs.ts';
import { call } from '../../../../adapters/tls/call.ts';
import { sleep } from '../../../../async/sleep.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { Logger } from '../../../../ports/logger.ts';
import { lanAddressOf } from '../../core/addresses.ts';
import { type BoxFacts, isComplete, type Term } from '../../core/rules.ts';
import {
  verdictSchema,
  WITNESS_PATH,
  type WitnessCall,
  type WitnessVerdict,
} from '../../core/schema.ts';
import { isAnswered } from './network.ts';
import type { PairRecord } from './record.ts';
import { problemOf, run } from './run.ts';

const CALL_MS = 10_000;
/** How long the start of an offline site waits for the parent. */
const START_CALL_MS = 3_000;
/** A call costs about 8 kB, so they get rarer the longer a box has waited. */
const PAUSE_MS_MIN = 1_000;
const PAUSE_MS_MAX = 300_000;
/** A box that has not been active for this long, without a partner, asks for a person's order. */
const WAITING_MS = 10_000;
/** How often the standby checks that it could reach the parent. */
const CHECK_MS = 86_400_000;
/** Shorter than any outage after which a box could grant itself a term. */
const ROUTER_GAP_MS = 2_500;
const ROUTER_RETRY_MS = 10_000;

interface ArbitrationComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly record: () => PairRecord;
  readonly wake: () => void;
  readonly force: () => Promise<void>;
}

export class Arbitration {
  readonly router: RouterWatch;
  request: BoxFacts['request'] = 'none';
  /** Why the standby's latest check has failed, as the rest of a sentence about it. */
  callProblem = '';
  readonly #components: ArbitrationComponents;
  #asked: Term | null = null;
  #waitingSinceMs: number | null = null;
  #callAtMs = 0;
  #isCalling = false;

  constructor(components: ArbitrationComponents) {
    this.#components = components;
    this.router = new RouterWatch(components.clock);
  }

  /** Keeps asking until the arbiter decides, or the term ends. */
  ask(term: Term): void {
    this.#components.logger.warn({ arbiter: term.arbiter.type }, 'lost the mirror; asking');
    [this.request, this.#asked] = ['pending', term];
    void this.#keepAsking(term);
  }

  forget(): void {
    [this.request, this.#asked] = ['none', null];
    this.router.forgetGap();
  }

  /** Whether the parent says that another box has taken this one's place. False while offline. */
  async isReplaced(): Promise<boolean> {
    const { clock, record } = this.#components;
    const calling = callWitness(record(), {}).catch(() => 'none');
    return (await Promise.race([calling, sleep(clock, START_CALL_MS)])) === 'replaced';
  }

  /** Checks a standby's way to the parent, and lets a box that may not write ask for an order. */
  keepInTouch({ mirror, peer, self, term }: BoxFacts, isServing: boolean): void {
    const nowMs = this.#components.clock.elapsedMs();
    const isWaiting = !isServing && !peer?.hasGoodDisk && isComplete(mirror.disk);
    if (isWaiting !== (this.#waitingSinceMs !== null)) {
      this.#waitingSinceMs = isWaiting ? nowMs : null;
      if (isWaiting) this.#callAtMs = nowMs + WAITING_MS;
    }
    const isChecking = term.active !== self && term.arbiter.type === 'parent';
    if (this.#isCalling || nowMs < this.#callAtMs || !(isWaiting || isChecking)) return;
    this.#isCalling = true;
    void this.#call(isWaiting).finally(() => {
      this.#isCalling = false;
    });
  }

  async #call(isWaiting: boolean): Promise<void> {
    const { clock, force, record } = this.#components;
    const { lan, settings, term } = record();
    const pauseMs = isWaiting ? this.#pauseMs(this.#waitingSinceMs ?? 0) + WAITING_MS : CHECK_MS;
    this.#callAtMs = clock.elapsedMs() + pauseMs;
    try {
      // While the other box serves, there is no need for a takeover.
      if (isWaiting && (await isAnswered(lan, settings.address))) return;
      const verdict = await callWitness(record(), { isWaiting });
      if (verdict === 'forced' && record().term === term) await force();
      this.callProblem = '';
    } catch (error) {
      this.callProblem = `cannot reach the parent: ${problemOf(error)}`;
      this.#callAtMs = Math.min(this.#callAtMs, clock.elapsedMs() + PAUSE_MS_MAX);
    }
  }

  async #keepAsking(term: Term): Promise<void> {
    const { clock, logger, record, wake } = this.#components;
    const { arbiter, epoch } = term;
    let logged = '';
    for (const sinceMs = clock.elapsedMs(); this.#asked === term;) {
      const asking =
        arbiter.type === 'parent'
          ? callWitness(record(), { term: { epoch, witness: arbiter.witness } })
          : this.#askRouter();
      const verdict = await asking.catch(problemOf);
      if (this.#asked !== term) return;
      if (verdict === 'granted' || verdict === 'denied') {
        logger.info({ verdict }, 'the arbiter has decided');
        this.request = verdict;
        return wake();
      }
      const isAnswer = verdict === 'none' || verdict === 'replaced';
      const problem = verdict === 'none' ? 'the arbiter cannot decide' : verdict;
      if (problem !== logged) logger.warn({ problem }, 'waiting for the other box or a person');
      logged = problem;
      // An attempt without an uplink costs nothing, and the shop is waiting.
      await sleep(clock, isAnswer ? this.#pauseMs(sinceMs) : 2 * PAUSE_MS_MIN);
    }
  }

  /** The rules ask only without a gap so far. There must be none during the probes either. */
  async #askRouter(): Promise<WitnessVerdict> {
    const { lan, partner, settings } = this.#components.record();
    const addresses = [settings.address, lanAddressOf(partner?.id ?? 0)];
    const answers = await Promise.all(addresses.map((address) => isAnswered(lan, address)));
    return answers.includes(true) || this.router.hadGap ? 'none' : 'granted';
  }

  #pauseMs(sinceMs: number): number {
    const waitedMs = this.#components.clock.elapsedMs() - sinceMs;
    return Math.min(Math.max(waitedMs / 10, PAUSE_MS_MIN), PAUSE_MS_MAX);
  }
}

async function callWitness(
  { parent, secret, self }: PairRecord,
  question: Pick<WitnessCall, 'isWaiting' | 'term'>,
): Promise<WitnessVerdict> {
  let failure: unknown = new CodedError('unavailable', 'its address is not known yet');
  if (!parent) throw failure;
  const { caPem, site, urls } = parent;
  const body: WitnessCall = { site, secret, box: self.id, name: self.name, ...question };
  const request = { method: 'POST', path: WITNESS_PATH, trust: { caPem }, body } as const;
  const ask = async (url: string) =>
    verdictSchema.parse(await call({ ...request, url, timeoutMs: CALL_MS })).verdict;
  // A request for a term can be repeated, so it does not wait for a dead replica to time out.
  const attempts = question.term
    ? [() => Promise.any(urls.map(ask))]
    : urls.map((url) => () => ask(url));
  for (const attempt of attempts)
    try {
      return await attempt();
    } catch (error) {
      failure = error instanceof AggregateError ? error.errors[0] : error;
    }
  throw failure;
}

/** Pings the default gateway with ARP once a second. */
class RouterWatch {
  readonly #clock: Clock;
  #probe: ChildProcess | null = null;
  #startedAtMs = Number.NEGATIVE_INFINITY;
  #seenAtMs = Number.NEGATIVE_INFINITY;
  #hadGap = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isSeen(): boolean {
    return this.#clock.elapsedMs() - this.#seenAtMs < ROUTER_GAP_MS;
  }

  /** Whether the router has been out of sight during this term. A stall of this box counts too. */
  get hadGap(): boolean {
    return this.#hadGap || !this.isSeen;
  }

  forgetGap(): void {
    this.#hadGap = !this.isSeen;
  }

  /** Starts again while the router is silent, because its address may have changed. */
  async watch(lan: string): Promise<void> {
    if (this.isSeen || this.#clock.elapsedMs() - this.#startedAtMs < ROUTER_RETRY_MS) return;
    this.stop();
    this.#startedAtMs = this.#clock.elapsedMs();
    const routes = await run('ip', '-4', 'route', 'show', 'default', 'dev', lan);
    const router = /via ([\d.]{7,15})/.exec(routes)?.[1];
    if (!router) return;
    const words = ['--pdeathsig', 'KILL', 'arping', '-b', '-I', lan, router];
    this.#probe = spawn('setpriv', words, { env: ENV, stdio: ['ignore', 'pipe', 'ignore'] });
    this.#probe.on('error', () => undefined);
    this.#probe.stdout?.on('data', (lines: Buffer) => {
      if (!lines.includes('reply from')) return;
      this.#hadGap ||= !this.isSeen;
      this.#seenAtMs = this.#clock.elapsedMs();
    });
  }

  stop(): void {
    this.#probe?.kill('SIGKILL');
    this.#probe = null;
  }
}
