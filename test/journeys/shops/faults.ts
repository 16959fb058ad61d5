/** What goes wrong. A fault starts during a round, and is healed before the round's checks. */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { chance, pick, type Random } from '../../../src/core/base/prng.ts';
import { routerOf } from './chain.ts';
import type { Journey } from './journey.ts';
import { BOXES, HQ, type MachineName, type ShopName, servicesAt, siteOf } from './layout.ts';

/** How long a rebooted box may take to try starting its database, on a loaded machine. */
const START_ATTEMPT_MS = 60_000;

/** One occurrence of a fault. */
export interface ShopFault {
  readonly target: string;
  /** As for `OperatorAction`. */
  readonly locks: readonly string[];
  /** `uplink`: a site runs, but cannot reach the root. `box`: a box is down or has no `tendril`. */
  readonly outage?: 'uplink' | 'box';
  /** The site that cannot reach the root, or whose orchestrator is down. */
  readonly isolates?: ShopName | undefined;
  /** The site that is not expected to sell until this fault heals. */
  readonly closes?: ShopName;
  /** Runs before the operator acts. */
  prepare?(journey: Journey): Promise<void>;
  strike?(journey: Journey): Promise<void>;
  heal?(journey: Journey): Promise<void>;
}

type FaultKind = (random: Random, site: ShopName) => ShopFault;

export const FAULTS = {
  'cut link': (_, site) => cutLink(site),

  'slow link': (_, site) => slowLink(site, 2000),

  /** The link is slow when the operator acts, and fails in the middle of a download. */
  'failing link'(_, site) {
    const [slow, cut] = [slowLink(site, 400), cutLink(site)];
    return {
      ...slow,
      ...cut,
      async heal(journey) {
        await slow.heal(journey);
        await cut.heal(journey);
      },
    };
  },

  'power cut': (random, site) => powerCut(pickMachine(random, site)),

  /** The box reboots before the disk with its volumes is mounted. */
  'late disk'(random, site) {
    const name = pick(random, BOXES[site]);
    const volumesOf = ({ chain }: Journey) => join(chain.machine(name).dataDirectory, 'volumes');
    return {
      ...machineOutage(name),
      isolates: undefined,
      async strike(journey) {
        const machine = journey.chain.machine(name);
        const isDatabaseRunning = () =>
          journey.monitor.find({ box: name, service: 'db' }).length > 0;
        const hadDatabase = isDatabaseRunning();
        await cutPower(journey, name);
        const { length: logged } = machine.readLog();
        await machine.powerOn();
        await machine.run('mount', '--mkdir', '-t', 'tmpfs', 'tmpfs', volumesOf(journey));
        await machine.startTendril();
        if (!hadDatabase) return;
        // The fault shows nothing unless the node tries to start the database before it heals. An
        // operator may have removed the database meanwhile, so the wait ends without an error.
        const endMs = Date.now() + START_ATTEMPT_MS;
        const isRefused = () => machine.readLog().includes('volume_missing', logged);
        while (!isDatabaseRunning() && !isRefused() && Date.now() < endMs) await delay(200);
      },
      async heal(journey) {
        await journey.chain.machine(name).run('umount', '--lazy', volumesOf(journey));
      },
    };
  },

  'kill tendril'(random, site) {
    const name = pickMachine(random, site);
    return {
      ...machineOutage(name),
      strike: ({ chain }) => chain.machine(name).stopTendril('SIGKILL'),
      heal: ({ chain }) => chain.machine(name).startTendril(),
    };
  },

  'kill instance'(random, site) {
    const service = pick(random, ['db', ...servicesAt(site)] as const);
    return {
      target: `${service} at ${site}`,
      locks: BOXES[site],
      async strike({ chain, monitor }) {
        for (const victim of monitor.find({ site, service })) {
          monitor.permit((one) => one === victim);
          // An update may have stopped it since the last scan.
          await chain.machine(victim.box).run('sh', '-c', `kill -KILL ${victim.pid} || true`);
        }
      },
    };
  },
} satisfies Record<string, FaultKind>;

export type FaultName = keyof typeof FAULTS;

export function powerCut(name: MachineName): ShopFault {
  return {
    ...machineOutage(name),
    strike: (journey) => cutPower(journey, name),
    async heal({ chain }) {
      await chain.machine(name).powerOn();
      await chain.machine(name).startTendril();
    },
  };
}

export function cutLink(site: ShopName) {
  return {
    target: site,
    locks: [routerOf(site)],
    outage: 'uplink',
    isolates: site,
    strike: ({ chain }) => chain.network.setCut(routerOf(site), HQ, true),
    heal: ({ chain }) => chain.network.setCut(routerOf(site), HQ, false),
  } satisfies ShopFault;
}

/** Poor LTE: a round trip of 400 ms, and `kilobits` a second towards the site. */
function slowLink(site: ShopName, kilobits: number) {
  let removeLimit: () => Promise<void>;
  return {
    target: site,
    locks: [routerOf(site)],
    async prepare({ chain }) {
      await chain.network.setDelay(routerOf(site), HQ, 200);
      removeLimit = await chain.network.limitDownlink(routerOf(site), kilobits);
    },
    async heal({ chain }) {
      await chain.network.setDelay(routerOf(site), HQ, 0);
      await removeLimit();
    },
  } satisfies ShopFault;
}

function pickMachine(random: Random, site: ShopName): MachineName {
  return chance(random, 0.25) ? HQ : pick(random, BOXES[site]);
}

function machineOutage(name: MachineName): ShopFault {
  const site = siteOf(name);
  const fault = { target: name, locks: [name] };
  if (!site) return { ...fault, outage: 'uplink' };
  return { ...fault, outage: 'box', closes: site, isolates: name === site ? site : undefined };
}

async function cutPower({ chain, monitor }: Journey, name: MachineName): Promise<void> {
  await chain.machine(name).powerOff();
  // The monitor excuses the processes of a box only while it is off.
  monitor.scan();
}
