/** A shop that receives releases before it has judged the previous one (ADR 0025). */
import { Prng, pick } from '../../src/core/base/prng.ts';
import { closeWindows, SHOP, WaveFleet } from './wave-fleet.ts';

export const DEADLINE_SECONDS = 40;

export interface ShopLayout {
  /** `a`, or `north/a` for a site below a region. */
  readonly site: string;
  readonly hasWindow?: boolean;
  readonly hasWaves?: boolean;
  readonly rollback?: 'manual';
  readonly maxLock?: string;
  /** Downloads through the tree report their progress, but pulls by an engine do not. */
  readonly reportsProgress?: boolean;
}

const STEERING = ['pause', 'resume', 'abort', 'expedite'] as const;
type Operation = (typeof STEERING)[number] | 'rollback' | 'offline' | 'online' | 'power-cut';
/** The versions of `db` and `till`. One that begins with `slow` waits for `finishDownloads`. */
type Release = `${string} ${string}`;
export type ReleaseStep = readonly [action: Operation | Release, thenSeconds: number];

export class ReleasingShop {
  readonly fleet: WaveFleet;
  readonly #site: string;
  /** The prefixes of the versions that wait for `finishDownloads`. */
  readonly #slow = new Set(['slow']);

  private constructor(fleet: WaveFleet, { reportsProgress, site }: ShopLayout) {
    this.fleet = fleet;
    this.#site = site;
    const sleep = () => new Promise<void>((wake) => fleet.world.clock.startTimer(2_000, wake));
    for (const { host } of fleet.world.nodes)
      host.download = async ({ spec }, onProgress) => {
        const version = spec.env.VERSION ?? '';
        const isSlow = () => [...this.#slow].some((prefix) => version.startsWith(prefix));
        if (!isSlow()) return;
        for (let megabytes = 0; isSlow(); megabytes++) {
          if (reportsProgress) onProgress?.(`downloaded ${megabytes} MB`, true);
          await sleep();
        }
        if (!reportsProgress) return;
        onProgress?.('download complete');
        await sleep(); // the image is unpacked
      };
  }

  static async start(layout: ShopLayout) {
    const { hasWaves, hasWindow, maxLock, rollback, site } = layout;
    const common = {
      health: { readiness: { command: ['check'], interval: '2s', threshold: 1 } },
      update: {
        provenAfter: '4s',
        deadline: `${DEADLINE_SECONDS}s`,
        maxFailures: 2,
        maxLock,
        rollback,
      },
      ...(hasWaves && { rollout: { waves: [{ name: 'first', share: '50%' }] } }),
    };
    const fleet = await WaveFleet.start([site], common, true);
    if (hasWindow) await closeWindows(fleet, [site], -5);
    return new ReleasingShop(fleet, layout);
  }

  get versions(): string {
    return this.fleet.versionsAt(this.#site);
  }

  /** Makes the version wait for `finishDownloads(version)`, as if its image had been deleted. */
  deleteImage(version: string): void {
    this.#slow.add(version);
  }

  finishDownloads(prefix = 'slow'): void {
    this.#slow.delete(prefix);
  }

  async play(...steps: readonly ReleaseStep[]): Promise<void> {
    for (const [action, seconds] of steps) {
      await this.#perform(action);
      await this.fleet.run(seconds);
    }
  }

  /** The root may reject an operation, such as an abort after the rollout has ended. */
  async #perform(action: ReleaseStep[0]): Promise<void> {
    const { fleet } = this;
    const { root, world } = fleet;
    const [db = '', till] = action.split(' ');
    const steering = STEERING.find((one) => one === action);
    if (till) await fleet.release({ db, till }, 0);
    else if (steering)
      await world.submit(root, { type: 'steerRollout', ...SHOP, action: steering });
    else if (action === 'rollback')
      await world.submit(root, { type: 'rollbackApplication', name: SHOP.name });
    else if (action === 'offline') fleet.cutOff(this.#site);
    else if (action === 'online') fleet.reconnect(this.#site);
    else await this.cutPower(1);
  }

  async cutPower(seconds: number): Promise<void> {
    const { world } = this.fleet;
    const machines = [world.orchestrator(this.#site), ...world.nodes];
    for (const machine of machines) machine.cutPower();
    await world.run(seconds * 1_000);
    for (const machine of machines) machine.start();
  }
}

export function drawHistory(seed: number): { layout: ShopLayout; steps: ReleaseStep[] } {
  const random = new Prng(seed);
  const oneOf = <const T>(...choices: T[]) => pick(random, choices);
  const layout = {
    site: oneOf('a', 'a', 'north/a'),
    hasWindow: oneOf(false, true),
    hasWaves: oneOf(false, false, true),
  };
  const steps: ReleaseStep[] = [];
  let [db, till] = ['1', '1'];
  const drawSeconds = () => oneOf(0, 0.25, 1, 2, 5, 15);
  for (let number = 2, last = oneOf(3, 3, 4, 5); number <= last; number++) {
    const [hangs, slow] = [`hangs${number}`, `slow${number}`];
    // The hard cases are a release that gets no verdict, and a fix that cannot be staged.
    const likely = number < last ? hangs : slow;
    const after = (previous: string) =>
      oneOf(previous, '1', `${number}`, `${number}`, likely, likely, oneOf(hangs, slow, 'bad'));
    [db, till] = [after(db), after(till)];
    steps.push([`${db} ${till}`, drawSeconds()]);
    if (oneOf(false, true)) steps.push(['expedite', drawSeconds()]);
    if (number > 2 && oneOf(false, true))
      steps.push([oneOf('pause', 'resume', 'abort', 'rollback'), drawSeconds()]);
    if (number > 2 && oneOf(false, true))
      steps.push([oneOf('offline', 'online', 'power-cut'), drawSeconds()]);
  }
  return { layout: { ...layout, reportsProgress: oneOf(false, true) }, steps };
}

/**
 * Returns what is wrong after the steps, or null. Without further help, the site has to settle on
 * one whole release that works, and it then has to accept another release.
 */
export async function findViolation(layout: ShopLayout, steps: readonly ReleaseStep[]) {
  const shop = await ReleasingShop.start(layout);
  await shop.play(...steps);
  const working = ['1 1', ...steps.map(([action]) => action)].filter(
    (one) => !/bad|hangs/.test(one),
  );
  for (let seconds = 0, stable = 0; stable < DEADLINE_SECONDS + 10; seconds++) {
    await shop.fleet.run(1);
    stable = working.includes(shop.versions) ? stable + 1 : 0;
    if (stable === 0 && seconds > 4 * DEADLINE_SECONDS)
      return `the site stays on "${shop.versions}"`;
  }
  await shop.play(['online', 0], ['9 9', 0], ['resume', 0]);
  for (let seconds = 0; shop.versions !== '9 9'; seconds++) {
    if (seconds > 4 * DEADLINE_SECONDS) return `the next release leaves "${shop.versions}"`;
    await shop.fleet.run(1);
  }
  return null;
}
