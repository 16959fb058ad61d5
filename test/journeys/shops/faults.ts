/** What goes wrong. A fault starts during a round, and is healed before the round's checks. */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { chance, integerBetween, pick, type Random } from '../../../src/core/base/prng.ts';
import { epoch } from '../../rig/fake-clocks.ts';
import { routerOf } from './chain.ts';
import type { Journey } from './journey.ts';
import {
  BOXES,
  type BoxName,
  HQ,
  isContainer,
  type MachineName,
  type ShopName,
  servicesAt,
  siteOf,
} from './layout.ts';
import { HOST_FOLDERS, type ShopMachine } from './machine.ts';

/** How long a rebooted box may take to try starting its database, on a loaded machine. */
const START_ATTEMPT_MS = 60_000;

/** A version is blamed if the engines of two boxes fail while it is on trial. */
export const ENGINE_LOCK = 'engine';
const AHEAD_S = 5 * 365 * 86_400;
const COPIES = ['assignments.json', 'labels.json', 'contents.json', 'devices.json'];

/** One occurrence of a fault. */
export interface ShopFault {
  readonly target: string;
  /** As for `OperatorAction`. */
  readonly locks: readonly string[];
  /** `uplink`: a site runs, but cannot reach the root. `box`: a box cannot start instances. */
  readonly outage?: 'uplink' | 'box';
  /** The site that cannot reach the root, or whose orchestrator is down. */
  readonly isolates?: ShopName | undefined;
  /** The site that is not expected to sell until this fault heals. */
  readonly closes?: ShopName;
  /** Whether it always strikes before the operator acts. */
  readonly isEarly?: true;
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

  /**
   * Docker is stopped, and its containers with it, or it hangs while they keep running. A box
   * without Docker loses the name servers of its containers instead, and has to restart them.
   */
  'engine failure'(random, site) {
    const name = pick(random, BOXES[site]);
    const isHang = chance(random, 0.5);
    let thaw: () => void;
    return {
      ...impairment(name, site),
      locks: [name, ENGINE_LOCK],
      target: `${isHang ? 'hang' : 'stop'} on ${name}`,
      async strike(journey) {
        journey.impaired.add(site);
        if (!journey.chain.hasDocker)
          await journey.chain.machine(name).run('sh', '-c', 'pidof dnsmasq | xargs -r kill -KILL');
        else if (isHang) thaw = journey.chain.machine(name).freezeDocker();
        else await switchDocker(journey, name, 'stopDocker');
      },
      async heal(journey) {
        if (!journey.chain.hasDocker) return;
        await (isHang ? thaw() : switchDocker(journey, name, 'startDocker'));
      },
    };
  },

  /** This fault needs no healing: the node restores both its own rules and Docker's. */
  'firewall reload'(random, site) {
    const name = pick(random, BOXES[site]);
    return {
      ...impairment(name, site),
      locks: [name, ENGINE_LOCK],
      async strike({ chain, impaired }) {
        impaired.add(site);
        await chain.machine(name).run('nft', 'flush', 'ruleset');
      },
    };
  },

  /**
   * Another program takes all free space. A version is blamed for a disk that fills up after its
   * release, so the node has to notice the full disk first.
   */
  'full disk'(random, site) {
    const name = pick(random, BOXES[site]);
    const file = `${HOST_FOLDERS}/filler`;
    return {
      ...impairment(name, site),
      isEarly: true,
      async strike({ chain, impaired, monitor, timeline }) {
        const machine = chain.machine(name);
        const { length: logged } = machine.readLog();
        impaired.add(site);
        // Postgres and Python exit by themselves if they cannot write their logs.
        monitor.permit(({ box, service }) => box === name && ['db', 'till'].includes(service));
        // It keeps the blocks that it has allocated before it fails.
        await machine.run('sh', '-c', `fallocate --length 1T ${file} || true`);
        await timeline.waitFor('the node notices its full disk', () =>
          machine.readLog().includes('DiskFull', logged) ? [] : ['it has logged nothing'],
        );
      },
      heal: async ({ chain }) => void (await chain.machine(name).run('rm', file)),
    };
  },

  /** The box boots in 1970 or years ahead, and NTP later steps its clock. */
  'wrong clock'(random, site) {
    const name = pick(random, BOXES[site]);
    const isAhead = chance(random, 0.5);
    return {
      ...reboot(site),
      target: `${isAhead ? 'years ahead' : '1970'} on ${name}`,
      async strike(journey) {
        journey.impaired.add(site);
        await bootWith(journey, name, (machine) => machine.setClock(isAhead ? AHEAD_S : epoch()));
      },
      heal: ({ chain }) => chain.machine(name).setClock(0),
    };
  },

  /** After a power cut, a worn card has lost the documents that the node keeps as copies. */
  'damaged card'(random, site) {
    const name = pick(random, BOXES[site]);
    const damage = (machine: ShopMachine) =>
      machine.run(
        ...['truncate', '--no-create', '--size', '5'],
        ...COPIES.map((file) => join(machine.dataDirectory, 'documents', file)),
      );
    return { ...reboot(site), target: name, strike: (journey) => bootWith(journey, name, damage) };
  },

  /** Every box of the site gets another address, and keeps it. */
  'new router'(random, site) {
    const prefix = `10.${integerBetween(random, 1, 250)}.${integerBetween(random, 1, 250)}.`;
    return {
      target: site,
      locks: [routerOf(site), ...BOXES[site]],
      strike: ({ chain }) => chain.network.renumber(routerOf(site), prefix),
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

/** The box stays connected, but an instance that an update stops there cannot start again. */
function impairment(name: BoxName, site: ShopName): ShopFault {
  return { target: name, locks: [name], outage: 'box', closes: site };
}

/** The box is back by the time the fault has struck, provided that its orchestrator is up. */
function reboot(site: ShopName): Pick<ShopFault, 'locks' | 'outage'> {
  return { locks: BOXES[site], outage: 'box' };
}

export async function bootWith(
  journey: Journey,
  name: BoxName,
  change: (machine: ShopMachine) => Promise<unknown>,
): Promise<void> {
  const machine = journey.chain.machine(name);
  await cutPower(journey, name);
  await machine.powerOn();
  await change(machine);
  await machine.startTendril();
}

/**
 * Docker stops its containers when it exits. A container that the node restarts during that
 * shutdown outlives the daemon, and the next daemon stops it while starting.
 */
async function switchDocker(
  { application, chain, monitor }: Journey,
  name: BoxName,
  step: 'stopDocker' | 'startDocker',
): Promise<void> {
  let isSwitching = true;
  monitor.permit(
    ({ box, service }) => isSwitching && box === name && isContainer(service, application.format),
  );
  await chain.machine(name)[step]();
  monitor.scan();
  isSwitching = false;
}

async function cutPower({ chain, monitor }: Journey, name: MachineName): Promise<void> {
  await chain.machine(name).powerOff();
  // The monitor excuses the processes of a box only while it is off.
  monitor.scan();
}
