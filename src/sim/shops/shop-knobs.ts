/** The knobs of a simulated chain of shops. The seed decides them. */
import { chance, integerBetween, Prng, pick } from '../../core/base/prng.ts';
import { UNACKNOWLEDGED_MS } from '../../core/model/messages/heartbeat.ts';
import type { NodeWorldKnobs } from '../node-world.ts';
import type { RoundPlan } from './steps.ts';

export interface ShopKnobs extends NodeWorldKnobs {
  /** The latency of an uplink in one direction. Jitter may double it. */
  readonly latencyMs: number;
  /** How long a site takes to download the artifact of a release. */
  readonly downloadMs: number;
  readonly tillReplicas: 'per-site' | 'per-node';
  /** At sites with several boxes, services run only on the workers. */
  readonly areWorkersOnly: boolean;
  /** The number of random rounds, or the rounds themselves. */
  readonly rounds: number | readonly RoundPlan[];
  /** The number of rounds with the application, which follow random rounds. */
  readonly applicationRounds: number;
  /** The number of rounds in which a box breaks while it stays up. */
  readonly machineRounds: number;
  /** The number of rounds with snapshots and restores of volumes. */
  readonly backupRounds: number;
  /** The number of rounds in which a database moves to another box. */
  readonly moveRounds: number;
  /** The number of rounds with slow or stalled downloads of images. */
  readonly imageRounds: number;
  /** The number of rounds in which a box is rebooted, revoked or replaced. They come last. */
  readonly fleetRounds: number;
  /** The runtime of the databases. Other services are always processes. */
  readonly databaseRuntime: 'process' | 'container';
  /** Whether days pass tick by tick, which takes minutes. Otherwise all clocks skip the hours. */
  readonly ticksThroughDays: boolean;
}

/** The knobs of `npm run sim -- shop-machines`. */
export const MACHINE_KNOBS = { rounds: 0, machineRounds: 3, databaseRuntime: 'container' } as const;

/** The knobs of `npm run sim -- shop-backups`. */
export const BACKUP_KNOBS = { rounds: 0, backupRounds: 3, databaseRuntime: 'container' } as const;

/** The knobs of `npm run sim -- shop-moves`. */
export const MOVE_KNOBS = {
  rounds: 0,
  moveRounds: 4,
  areWorkersOnly: false,
  databaseRuntime: 'container',
} as const;

/** The knobs of `npm run sim -- shop-fleet`. */
export const FLEET_KNOBS = { rounds: 0, fleetRounds: 4 } as const;

/** The knobs of `npm run sim -- shop-images`. */
export const IMAGE_KNOBS = { rounds: 0, imageRounds: 2, databaseRuntime: 'container' } as const;

export function shopKnobsOf(seed: number): ShopKnobs {
  const random = new Prng(seed);
  return {
    seed,
    latencyMs: pick(random, [5, 40, 150]),
    downloadMs: integerBetween(random, 60_000, 90_000),
    tillReplicas: pick(random, ['per-site', 'per-node']),
    areWorkersOnly: chance(random, 0.5),
    syncMs: pick(random, [1, 5, 40]),
    keepAliveMs: pick(random, [10_000, 45_000]),
    unacknowledgedMs: UNACKNOWLEDGED_MS,
    startMs: pick(random, [100, 2_000]),
    startFailureRate: 0,
    skewMs: pick(random, [0, 500, 120_000]),
    driftPpm: pick(random, [0, 50]),
    entriesPerSnapshot: pick(random, [16, 64, 4_096]),
    rounds: 8,
    applicationRounds: 0,
    machineRounds: 0,
    backupRounds: 0,
    moveRounds: 0,
    imageRounds: 0,
    fleetRounds: 0,
    databaseRuntime: 'process',
    ticksThroughDays: false,
  };
}
