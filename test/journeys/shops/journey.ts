/** Runs the plan of one seed on a new chain of shops, and explains a failure. */
import { chmod, mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { EventView } from '../../../src/core/model/views/views.ts';
import type { ContainerBackend } from '../../../src/server/up/profile.ts';
import { Network } from '../../rig/network.ts';
import { ensureBuilt, PROGRAM } from '../../rig/tendril-process.ts';
import { Application, type ShopSettings } from './application.ts';
import { ShopChain, settleAll } from './chain.ts';
import type { ShopFault } from './faults.ts';
import { BOXES, SERVICES, type ShopName, SITES } from './layout.ts';
import { HOST_FOLDERS, WAIT_LIMIT_MS } from './machine.ts';
import { Monitor } from './monitor.ts';
import { describeRound, type JourneyRound, type PlannedFault, planJourney } from './plan.ts';
import {
  checkAlerts,
  checkSales,
  checkSecrets,
  waitForConvergence,
  waitForOutages,
  waitForSales,
} from './properties.ts';
import { Timeline } from './timeline.ts';

/**
 * Faults last at least this long, so that Tendril has time to react wrongly: a node counts as lost
 * after 4 s, and an instance stops 5 s after it was withdrawn. No check depends on it to pass.
 */
const FAULT_MS_MIN = 6_000;

/** Ends a command that hangs. The timeout of the test would print no timeline. */
export const JOURNEY_LIMIT_MS = 20 * 60_000;

/** What operations, faults and properties work with. */
export interface Journey {
  readonly chain: ShopChain;
  readonly application: Application;
  readonly monitor: Monitor;
  readonly timeline: Timeline;
  /** The faults that have struck, and have not healed yet. */
  readonly faults: Set<ShopFault>;
  /** The sites at which a node has had a reason to report a condition. */
  readonly impaired: Set<ShopName>;
  /** The folder with the files that the tills write. */
  readonly evidence: string;
  /** A folder for the operator's files, which all machines can read. */
  readonly scratch: string;
}

export interface JourneyOptions {
  /** The numbers of the rounds to run, counted from 1. By default all run. */
  readonly onlyRounds?: readonly number[] | undefined;
  /** The path of the `tendril` to test. By default it is the one that this checkout builds. */
  readonly program?: string;
  /** The CPU of each box. By default there is no limit. */
  readonly cores?: number | undefined;
  /** How the boxes run containers. By default, each has Docker with all images. */
  readonly containers?: ContainerBackend;
  /** The boxes of this site have 2 GiB of memory instead of 4. */
  readonly smallSite?: ShopName;
  /** Multiplies the time limits of the journey and of each wait. */
  readonly limitFactor?: number;
  /** Boots the machines and deploys the shops. By default, each box joins with its own token. */
  readonly opening?: (journey: Journey) => Promise<void>;
  /** Runs after the rounds. The properties have to hold afterwards. */
  readonly ending?: (journey: Journey) => Promise<void>;
}

export async function runJourney(seed: number, options: JourneyOptions = {}): Promise<void> {
  const { cores, ending, onlyRounds, opening = deploy, program = PROGRAM } = options;
  const { containers = 'engine', smallSite } = options;
  // Without an engine, four boxes also have to download and unpack all images.
  const { limitFactor = containers === 'engine' ? 1 : 3 } = options;
  if (program === PROGRAM) await ensureBuilt();
  const { rounds, settings } = planJourney(seed);
  const folder = await mkdtemp(join(tmpdir(), `tendril-shops-${seed}-`));
  const [disks, logs] = [join(folder, 'disks'), join(folder, 'logs')];
  await chmod(folder, 0o755);
  await mkdir(logs);
  const timeline = new Timeline(join(logs, 'timeline'), limitFactor * WAIT_LIMIT_MS);
  const chain = new ShopChain(
    { network: await Network.open(), timeline },
    { disks, logs, program, cores, containers, smallSite },
  );
  let journey: Journey | undefined;
  const play = async () => {
    timeline.note(`seed ${seed}: ${JSON.stringify(settings)}`);
    journey = await createJourney({ chain, timeline }, settings, { disks, logs });
    await opening(journey);
    for (const [index, round] of rounds.entries()) {
      if (onlyRounds && !onlyRounds.includes(index + 1)) continue;
      timeline.note(`ROUND ${index + 1}: ${describeRound(round)}`);
      await runRound(journey, round);
    }
    if (ending) {
      await ending(journey);
      await checkProperties(journey);
    }
    timeline.note('passed');
  };
  try {
    await Promise.race([play(), failAfter(limitFactor * JOURNEY_LIMIT_MS)]);
  } catch (error) {
    throw new Error(await explainFailure({ chain, timeline }, { seed, logs, error }));
  } finally {
    journey?.monitor.close();
    await chain.close();
    await rm(disks, { recursive: true, force: true, maxRetries: 5 });
  }
  await rm(folder, { recursive: true });
}

async function failAfter(limitMs: number): Promise<never> {
  await delay(limitMs, undefined, { ref: false });
  throw new Error(`it did not finish within ${limitMs / 60_000} minutes`);
}

async function createJourney(
  { chain, timeline }: Pick<Journey, 'chain' | 'timeline'>,
  settings: ShopSettings,
  folders: { readonly disks: string; readonly logs: string },
): Promise<Journey> {
  const [scratch, evidence] = [join(folders.disks, 'desk'), join(folders.logs, 'tills')];
  await mkdir(scratch, { recursive: true });
  await mkdir(evidence);
  await chmod(evidence, 0o777);
  const application = new Application(chain, { ...settings, folder: scratch, evidence });
  const monitor = new Monitor(chain, timeline, settings.format);
  return {
    chain,
    timeline,
    application,
    monitor,
    faults: new Set(),
    impaired: new Set(),
    evidence,
    scratch,
  };
}

export async function deploy(journey: Journey): Promise<void> {
  const { application, chain } = journey;
  await chain.open(application.format);
  for (const box of Object.values(BOXES).flat())
    await chain.machine(box).run('mkdir', `${HOST_FOLDERS}/db`, `${HOST_FOLDERS}/mqtt`);
  await application.declare();
  for (const service of SERVICES) await application.release(service);
  await checkProperties(journey);
}

async function runRound(journey: Journey, { actions, faults }: JourneyRound): Promise<void> {
  const { application, monitor, timeline } = journey;
  // A rollback also restores a till's earlier settings, and the next apply replaces them again.
  monitor.permit(
    ({ service, settings, site }) =>
      service === 'till' && settings.join() !== application.settingsOf(site).join(),
  );
  const strike = async (fault: PlannedFault) => {
    await delay(fault.delayMs ?? 0);
    timeline.note(`FAULT ${fault.name} (${fault.target})`);
    journey.faults.add(fault);
    await fault.strike?.(journey);
  };
  for (const step of [...actions, ...faults]) await step.prepare?.(journey);
  await settleAll(faults.filter(({ delayMs }) => delayMs === null).map(strike));
  for (const action of actions) await action.run?.(journey);
  await actions.at(-1)?.reachMoment?.(journey);
  await settleAll(faults.filter(({ delayMs }) => delayMs !== null).map(strike));
  await settleAll([
    delay(FAULT_MS_MIN),
    waitForOutages(journey),
    ...actions.map(async (action) => action.duringFaults?.(journey)),
  ]);

  // Faults heal one by one, so a site may have to come back from a power cut without its uplink.
  for (const [index, fault] of faults.entries()) {
    const closed = [...actions, ...faults.slice(index)].flatMap(({ closes }) => closes ?? []);
    const open = SITES.filter((site) => !closed.includes(site));
    await waitForSales(journey, open);
    timeline.note(`HEAL ${fault.name} (${fault.target})`);
    await fault.heal?.(journey);
    journey.faults.delete(fault);
  }
  // One action may wait for another: a restart continues only when the cordon is lifted.
  await settleAll(actions.map(async (action) => action.finish?.(journey)));
  await checkProperties(journey);
  monitor.revokePermits();
  timeline.throwIfViolated();
}

export async function checkProperties(journey: Journey): Promise<void> {
  await waitForConvergence(journey);
  await waitForSales(journey, SITES);
  await settleAll([checkSales(journey), checkSecrets(journey), checkAlerts(journey)]);
  journey.timeline.throwIfViolated();
}

async function explainFailure(
  { chain, timeline }: Pick<Journey, 'chain' | 'timeline'>,
  { error, logs, seed }: { readonly seed: number; readonly logs: string; readonly error: unknown },
): Promise<string> {
  const lines = [...timeline.lines];
  for (const path of ['', ...SITES.map((site) => `clusters/${site}/api/`)]) {
    const events = await chain.tryList<EventView>(`${path}events`).catch(() => []);
    lines.push(`\nThe last events of /v1/${path}events:`);
    for (const { atMs, message, subject } of events.slice(-25))
      lines.push(`${timeline.formatTime(atMs)}  ${subject}: ${message}`);
  }
  const failure = `Seed ${seed} failed: ${error instanceof Error ? error.message : error}`.trim();
  const file = chain.hasDocker ? 'test/journeys/shops' : 'test/long/images/shop-images.test.ts';
  const replay = `TENDRIL_JOURNEY_SEEDS=${seed} npx vitest run ${file}`;
  return [failure, '', ...lines, '', failure, `Logs: ${logs}`, `Replay: ${replay}`].join('\n');
}
