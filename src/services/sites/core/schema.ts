/** The Site resource, and the view that combines it with what the site has reported (ADR 0029). */

import * as z from 'zod/mini';
import { boundedString } from '../../../core/base/length-checks.ts';
import { labelsSchema } from '../../../core/model/labels.ts';
import { linkFields, linkViewFields } from '../../../core/model/messages/link-settings.ts';
import { commitSchema } from '../../../core/model/rollouts/commit.ts';
import {
  isTimeZone,
  maintenanceWindowsSchema,
  updateHoldSchema,
} from '../../../core/model/rollouts/maintenance.ts';
import { siteLimits } from '../../../core/model/sites/limits.ts';
import { pairStatusSchema } from '../../../core/model/sites/pair.ts';
import { isSitePath, regionOfSite, sitePathSchema } from '../../../core/model/sites/site-path.ts';
import { API_VERSION, positionSchema } from '../../../core/model/spec/service.ts';
import { serialSchema } from './serial.ts';

export const SITE_KIND = 'Site';

export const siteValuesSchema = z
  .record(
    z
      .string()
      .check(
        z.regex(
          /^[A-Za-z][A-Za-z0-9_-]{0,62}$/,
          'a key starts with a letter, and has at most 63 letters, digits, "_" and "-"',
        ),
      ),
    boundedString(siteLimits.valuesLength).check(
      z.refine(
        (text) => !text.includes('\0'),
        'contains a NUL character, which cannot be passed to a program',
      ),
    ),
  )
  .check(
    z.refine(
      (values) => Object.keys(values).length <= siteLimits.values,
      `expected at most ${siteLimits.values} values`,
    ),
    z.refine(
      (values) => Object.entries(values).flat().join('').length <= siteLimits.valuesLength,
      `expected at most ${siteLimits.valuesLength} characters in all values; put larger data in a Config`,
    ),
  );

/** `Date` turns 30 February into a day in March, so the comparison fails for it. */
function isDate(text: string): boolean {
  return new Date(`${text}T00:00:00Z`).toJSON() === `${text}T00:00:00.000Z`;
}

const siteSpecSchema = z.strictObject({
  /** The clusters between this orchestrator and the site, such as `south` or `south/east`. */
  region: z.optional(sitePathSchema),
  timeZone: z.optional(
    boundedString(64).check(
      z.refine(isTimeZone, 'expected an IANA time zone, such as Europe/Berlin or UTC'),
    ),
  ),
  /** When updates may restart services, in `timeZone`. By default, at any time. */
  maintenanceWindows: z.optional(maintenanceWindowsSchema),
  position: z.optional(positionSchema),
  values: z.optional(siteValuesSchema),
  /** Approves the first machine that enrols with this serial number, up to and on a day in UTC. */
  enrol: z.optional(
    z.strictObject({
      serial: serialSchema,
      until: z.string().check(z.refine(isDate, 'expected a date such as 2027-01-31')),
    }),
  ),
  ...linkFields,
});
export type SiteSpec = z.output<typeof siteSpecSchema>;

function pathOf(name: string, region: string | undefined): string {
  return region === undefined || name.includes('/') ? name : `${region}/${name}`;
}

/** After parsing, `metadata.name` is the site's whole path, and `spec.region` agrees with it. */
export const siteSchema = z
  .strictObject({
    apiVersion: z.literal(API_VERSION),
    kind: z.literal(SITE_KIND),
    metadata: z.strictObject({ name: sitePathSchema, labels: z._default(labelsSchema, {}) }),
    spec: z.prefault(siteSpecSchema, {}),
  })
  .check(
    z.refine(
      ({ metadata: { name }, spec: { region } }) =>
        region === undefined || regionOfSite(pathOf(name, region)) === region,
      { path: ['spec', 'region'], error: 'does not match the region at the start of the name' },
    ),
    z.refine(
      ({ metadata: { name }, spec: { region } }) =>
        !isSitePath(name) || !isSitePath(region ?? '') || isSitePath(pathOf(name, region)),
      { path: ['spec', 'region'], error: 'is too long together with the name' },
    ),
    z.refine(
      ({ metadata, spec }) => !spec.enrol || !pathOf(metadata.name, spec.region).includes('/'),
      {
        path: ['spec', 'enrol'],
        error: 'does not work through a region; use tendril node approve --site REGION --role site',
      },
    ),
    z.refine(({ spec }) => !spec.maintenanceWindows || spec.timeZone !== undefined, {
      path: ['spec', 'timeZone'],
      error: 'is required with maintenanceWindows, for example Europe/Berlin',
    }),
    z.overwrite((site) => {
      const name = pathOf(site.metadata.name, site.spec.region);
      const region = regionOfSite(name);
      const spec = region === '' ? site.spec : { ...site.spec, region };
      return { ...site, metadata: { ...site.metadata, name }, spec };
    }),
  );

const siteServiceViewSchema = z.strictObject({
  /** The name that the user gave the service, such as `pos` or `pos.shop`. */
  name: z.string(),
  /**
   * Where the service was declared: at the `site` itself, at a `region` in between, `here`, or
   * `above` this orchestrator.
   */
  declaredAt: z.enum(['site', 'region', 'here', 'above']),
  /** The version that runs at the site, or null if none does. */
  version: z.nullable(z.int()),
  /** The phase of the service at the site, such as `RUNNING` or `FAILED`. */
  state: z.string(),
  ready: z.int(),
  wanted: z.int(),
  reason: z.string(),
  /** Why the site has not activated a newer version. */
  hold: z.optional(updateHoldSchema),
});
export type SiteServiceView = z.output<typeof siteServiceViewSchema>;

const siteReleaseSchema = z.strictObject({
  kind: z.enum(['Application', 'Service']),
  name: z.string(),
  /**
   * - `present`: the site has the application, and follows its releases.
   * - `pinned`, `rolled-back`: a person keeps the site on the wanted release.
   * - `starting`, `blocked`: the site does not have it yet, or cannot get it.
   * - `unknown`: the site is not online, or has too many services to list them all.
   */
  state: z.enum(['present', 'pinned', 'rolled-back', 'starting', 'blocked', 'unknown']),
  wanted: z.int(),
  /** The release in the site's last report, or null if none was running. */
  running: z.nullable(z.int()),
  /** Why the site is `blocked`. */
  reason: z.optional(z.string()),
  /** When all of its data was last copied off the site. Null if never, absent if it needs none. */
  lastBackupMs: z.optional(z.nullable(z.number())),
});
export type SiteRelease = z.output<typeof siteReleaseSchema>;

/** `source` is the resource that wins, and `sites` says which sites that resource is for. */
const inputSchema = z.strictObject({ name: z.string(), source: z.string(), sites: z.string() });

export const siteViewSchema = z.strictObject({
  /** The site's path: `ulm`, or `south/ulm` below a region. */
  name: z.string(),
  /** The labels of the Site. Labels that the site or its nodes claim are never among them. */
  labels: labelsSchema,
  /** What the nodes of a directly connected site claim without confirmation, as in a cluster. */
  pendingLabels: z.optional(z.array(z.string())),
  /** False for a site that has joined without a Site. */
  isDeclared: z.boolean(),
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  /** `values` and `enrol` are omitted unless the user may read the configs of all namespaces. */
  spec: z.strictObject({
    region: z.optional(z.string()),
    timeZone: z.optional(z.string()),
    maintenanceWindows: z.optional(maintenanceWindowsSchema),
    position: z.optional(positionSchema),
    values: z.optional(z.record(z.string(), z.string())),
    enrol: z.optional(z.strictObject({ serial: z.string(), until: z.string() })),
    ...linkViewFields,
  }),
  state: z.enum(['online', 'offline', 'never-connected']),
  /** `unknown` unless the site is online, and `idle` if every per-site service leaves it out. */
  health: z.enum(['healthy', 'updating', 'degraded', 'failed', 'idle', 'unknown']),
  /** Why the site is not healthy, cause first. Empty if it is. */
  reason: z.string(),
  /**
   * Null if the site has never connected. The nodes, services and tasks of an offline site are as
   * of this time. A change of only this field is not sent to watches.
   */
  lastContactMs: z.nullable(z.number()),
  /**
   * Since when the site is known to be offline, or null if it is not offline. If this is later than
   * `lastContactMs`, an orchestrator was down in between, and the last contact may have been later.
   */
  offlineSinceMs: z.nullable(z.number()),
  /** The version of Tendril. Empty if it is unknown. */
  software: z.string(),
  /** These also count the nodes and services that a large site leaves out of its lists. */
  counts: z.strictObject({
    nodes: z.int(),
    onlineNodes: z.int(),
    services: z.int(),
    readyServices: z.int(),
  }),
  /**
   * The state of a node is `ready`, `cordoned`, `draining`, `faulty` or `offline`. `condition` is
   * its most important fault or warning, such as `disk full`.
   */
  nodes: z.array(
    z.strictObject({ name: z.string(), state: z.string(), condition: z.optional(z.string()) }),
  ),
  services: z.array(siteServiceViewSchema),
  /** Only for a site that runs on a pair of boxes. */
  pair: z.optional(pairStatusSchema),
  /** The applications and single services that were declared here, and belong at the site. */
  releases: z._default(z.array(siteReleaseSchema), []),
  /** The applications and services that are pinned at the site. Not in lists. */
  pins: z.optional(
    z.array(z.strictObject({ kind: z.string(), name: z.string(), version: z.int() })),
  ),
  /** The commit that each application runs at the site. Absent below a region. */
  commits: z.optional(z.array(z.strictObject({ name: z.string(), commit: commitSchema }))),
  /** The services whose current version the site does not get, because it lacks an input. */
  skippedServices: z.optional(z.array(z.strictObject({ name: z.string(), reason: z.string() }))),
  /** The values and the names of the secrets that are declared for the site. Absent in lists. */
  inputs: z.optional(
    z.strictObject({
      values: z.array(z.extend(inputSchema, { value: z.string() })),
      secrets: z.array(inputSchema),
    }),
  ),
  /** Whether `spec.enrol` approves no further machine. Not set in lists. */
  isSerialUsed: z.optional(z.boolean()),
  /** What a thief may have. Only a site's own parent shows it, and only after a revocation. */
  exposure: z.optional(
    z.strictObject({
      /** `level`: how far above this orchestrator the secret was declared. */
      secrets: z.array(z.strictObject({ name: z.string(), level: z.int() })),
      /** False after a restore, at the limit of the list, or if the user cannot read it all. */
      isComplete: z.boolean(),
      revokedTokens: z.array(z.string()),
      /** The enrolment tokens that may be on its card. Their boxes now need an approval. */
      disarmedTokens: z.optional(z.array(z.string())),
      /** The other members that have joined with one of these tokens. They stay members. */
      joinedAlike: z.optional(z.array(z.string())),
      /** The nodes and sites that have joined the site itself, and trust the keys on its card. */
      membersBelow: z.optional(z.array(z.string())),
      /** The hosts whose keys it has. Automatic certificates are revoked and ordered again. */
      hosts: z.optional(z.array(z.string())),
    }),
  ),
  /** Tasks that were declared at the site, and whose last run has failed. */
  failedTasks: z.array(
    z.strictObject({ name: z.string(), run: z.string(), reason: z.string(), atMs: z.number() }),
  ),
});
export type SiteView = z.output<typeof siteViewSchema>;
