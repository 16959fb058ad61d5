/** What a site reports about itself, and what each orchestrator above it keeps (ADR 0029). */

import * as z from 'zod/mini';
import { ID_PATTERN } from '../../base/ids.ts';
import { maxItems } from '../../base/length-checks.ts';
import { fullNameSchema } from '../names.ts';
import { updateHoldSchema } from '../rollouts/maintenance.ts';
import { nameSchema } from '../spec/service.ts';
import { siteLimits } from './limits.ts';
import { pairStatusSchema } from './pair.ts';
import { printableString } from './printable-string.ts';

const count = z.int().check(z.minimum(0));
const reason = printableString(siteLimits.reasonLength);
/** Not an enum, so that a newer site can report a state that its parent does not know yet. */
const state = z.string().check(z.regex(/^[A-Za-z_-]{1,32}$/));

const overviewServiceSchema = z.strictObject({
  name: fullNameSchema,
  /** How many levels above the site the service was declared. */
  level: count,
  /** The running generation, as the orchestrator that has declared the service numbers it. */
  version: z.nullable(count),
  /** The running release. Null if no program has started, and absent if it predates protocol 2. */
  release: z.optional(z.nullable(count)),
  state,
  ready: count,
  wanted: count,
  reason,
  hold: z.optional(updateHoldSchema),
  /** The last release that has failed here, if a later one has replaced it. */
  failure: z.optional(z.strictObject({ release: count, reason })),
});
export type OverviewService = z.output<typeof overviewServiceSchema>;

export const overviewSchema = z.strictObject({
  counts: z.strictObject({
    nodes: count,
    onlineNodes: count,
    services: count,
    readyServices: count,
  }),
  /** The cluster's own nodes. A region has none. */
  nodes: z
    .array(z.strictObject({ name: nameSchema, state, condition: z.optional(reason) }))
    .check(maxItems(siteLimits.listedItems)),
  services: z.array(overviewServiceSchema).check(maxItems(siteLimits.listedItems)),
  failedTasks: z
    .array(
      z.strictObject({
        name: fullNameSchema,
        run: z.string().check(z.regex(ID_PATTERN)),
        reason,
        atMs: z.number().check(z.minimum(0), z.maximum(8.64e15)),
      }),
    )
    .check(maxItems(siteLimits.listedTasks)),
  /** The cluster's own alerts, which the orchestrators above merge with theirs (ADR 0029). */
  alerts: z.optional(
    z
      .array(z.strictObject({ type: state, name: fullNameSchema, level: count, reason }))
      .check(maxItems(siteLimits.listedAlerts)),
  ),
  /** The cluster's own sites that it has revoked or removed, each with the id of its last key. */
  endedSites: z.optional(
    z
      .array(z.strictObject({ name: nameSchema, key: printableString(16), isRevoked: z.boolean() }))
      .check(maxItems(siteLimits.listedEndedSites)),
  ),
  /** Only for a site that runs on a pair of boxes. */
  pair: z.optional(pairStatusSchema),
});
export type SiteOverview = z.output<typeof overviewSchema>;

export const EMPTY_OVERVIEW: SiteOverview = {
  counts: { nodes: 0, onlineNodes: 0, services: 0, readyServices: 0 },
  nodes: [],
  services: [],
  failedTasks: [],
};

/**
 * `unconfirmed` means that the site was online at its last known contact, but that its orchestrator
 * has restarted and not heard from it since.
 */
export const SITE_CONTACTS = ['online', 'offline', 'unconfirmed'] as const;

/** What an orchestrator knows about a cluster below it. A change creates a new object. */
export interface SiteStatus {
  readonly contact: (typeof SITE_CONTACTS)[number];
  /** On this orchestrator's clock. While the site is online, heartbeats do not update this. */
  readonly lastContactMs: number;
  readonly software: string;
  readonly overview: SiteOverview;
}

const SIZES = new WeakMap<SiteOverview, number>();
/** Covers a site's path, its software version, and the names of the fields. */
const STATUS_BYTES = 640;

/** An upper estimate of the size of a status as JSON, in characters. */
export function sizeOfStatus({ overview }: Pick<SiteStatus, 'overview'>): number {
  const size = SIZES.get(overview) ?? JSON.stringify(overview).length + STATUS_BYTES;
  SIZES.set(overview, size);
  return size;
}
