/** The moves that are sent to a child, and what it reports about them (ADR 0047). */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { NETWORK_PATTERN } from '../../base/networks.ts';

/** The longest time for which a cached DNS response can point to a user's previous instance. */
export const DNS_TTL_MS = 5_000;

const network = boundedString(64).check(z.regex(NETWORK_PATTERN));
const networks = z.array(network).check(maxItems(limits.handoverNetworks));

const redirectionSchema = z.strictObject({
  network,
  address: boundedString(253).check(z.regex(/^\P{Cc}*$/u)),
  port: z.int().check(z.minimum(1), z.maximum(65535)),
});
/** The users of `network` should use the instance at `address` and `port`. */
export type Redirection = z.output<typeof redirectionSchema>;

/** The moves that concern one instance. Each list ends with the most recent move. */
export const handoverOrderSchema = z.strictObject({
  redirections: z.array(redirectionSchema).check(maxItems(limits.handoverNetworks)),
  /** The networks of unfinished moves from this instance, and to it. */
  leaving: networks,
  expected: networks,
});
export type HandoverOrder = z.output<typeof handoverOrderSchema>;

export const NO_HANDOVER: HandoverOrder = { redirections: [], leaving: [], expected: [] };

/** What a program reads on its socket. */
export interface InstanceMoves {
  /** Where users reach this instance. Null until the orchestrator knows that it runs. */
  readonly instance: Omit<Redirection, 'network'> | null;
  readonly moves: readonly Redirection[];
}

export const NO_MOVES: InstanceMoves = { instance: null, moves: [] };

/**
 * What moved users do at their old instance, from best to worst. `silent` users have an open
 * connection without traffic, `connected` ones still use it, and `reconnecting` ones open new ones.
 */
export const DEPARTURES = ['left', 'silent', 'connected', 'reconnecting'] as const;
export type Departure = (typeof DEPARTURES)[number];

export const handoverReportSchema = z.strictObject({
  /** Of the networks in the order's `leaving`. A network is missing while it is not measured. */
  leaving: z
    .array(z.strictObject({ network, departure: z.enum(DEPARTURES) }))
    .check(maxItems(limits.handoverNetworks)),
  /** The expected networks whose users the instance has seen. */
  seen: networks,
});
export type HandoverReport = z.output<typeof handoverReportSchema>;
