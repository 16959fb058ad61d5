/**
 * A program that attacks an orchestrator for some seconds, and prints what it has counted:
 * `attacker.ts JSON`. SIGTERM ends it early.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { type MemberAttack, memberAttempt } from './member-attacks.ts';
import { type UnauthenticatedAttack, unauthenticatedAttempt } from './unauthenticated-attacks.ts';

export interface AttackInit {
  readonly attack: UnauthenticatedAttack | MemberAttack;
  readonly port: number;
  readonly seconds: number;
  /** Connections at a time. */
  readonly connections: number;
  /** Where a member attacks: what its certificate says, and whom it would like to be. */
  readonly identity?:
    | { readonly certificatePem: string; readonly keyPem: string; readonly caPem: string }
    | undefined;
  readonly victim?: string;
  readonly token?: string;
  /** For an attack that ends after so many requests. */
  readonly requests?: number;
}

/** What an attack works with: it goes on until `isOver`. */
export interface AttackRun extends AttackInit {
  isOver(): boolean;
  end(): void;
  /** Adds one to a count of the result. */
  count(what: string): void;
}

const init = JSON.parse(process.argv[2] ?? '{}') as AttackInit;
/** Counted from the first thing that it did: on a busy machine it takes seconds to begin. */
let endMs = Number.POSITIVE_INFINITY;
const counts: Record<string, number> = {};
const run: AttackRun = {
  ...init,
  isOver: () => Date.now() >= endMs,
  end: () => {
    endMs = 0;
  },
  count: (what) => {
    endMs = Math.min(endMs, Date.now() + init.seconds * 1000);
    counts[what] = (counts[what] ?? 0) + 1;
  },
};
const attempt = unauthenticatedAttempt(run) ?? memberAttempt(run);
const one = async (index: number): Promise<void> => {
  // Thousands at the same moment keep this program itself busy, and what is attacked only after it.
  await delay(index);
  // On a busy machine, the time may be over before the last one has begun.
  do await attempt(index).catch(() => run.count('errors'));
  while (!run.isOver());
};
// The server may end a connection at any time.
process.on('uncaughtException', () => run.count('errors'));
const finish = () => process.stdout.write(`${JSON.stringify(counts)}\n`, () => process.exit(0));
process.once('SIGTERM', finish);
await Promise.all(Array.from({ length: init.connections }, (_, index) => one(index)));
finish();
