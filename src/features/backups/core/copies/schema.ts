/** A BackupStore, which says where and for how long an orchestrator keeps copies of snapshots. */
import * as z from 'zod/mini';
import { DURATION_PATTERN, parseDurationMs } from '../../../../core/base/duration.ts';
import { boundedString } from '../../../../core/base/length-checks.ts';
import { limits } from '../../../../core/base/limits/limits.ts';
import { BYTES_PATTERN, parseBytes } from '../../../../core/base/quantity.ts';
import { hasLogin, parseUrl } from '../../../../core/base/urls.ts';
import { labelsSchema } from '../../../../core/model/labels.ts';
import { quantity } from '../../../../core/model/spec/fields.ts';
import { API_VERSION } from '../../../../core/model/spec/service.ts';
import { HIDDEN_VALUE } from '../../../../core/model/views/audit.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';

export const BACKUP_STORE = 'BackupStore';
const STORE_NAME = 'default';
const DAY_MS = 86_400_000;

/** These also apply to a root without a BackupStore. */
export const STORE_DEFAULTS = { retain: 30 * DAY_MS, siteQuota: 100 * 1024 ** 3 };

function isEndpoint(text: string): boolean {
  const url = parseUrl(text);
  return !!url && !hasLogin(url) && /^https?:\/\/[^/?#]+\/?$/.test(text);
}

const credentialSchema = boundedString(256).check(
  z.regex(/^[!-~]+$/, 'expected printable ASCII without spaces'),
  z.refine(
    (value) => value !== HIDDEN_VALUE,
    'is a placeholder, because tendril never shows credentials; enter the value',
  ),
);

const s3Schema = z.strictObject({
  endpoint: boundedString(limits.addressLength).check(
    z.refine(isEndpoint, 'expected a URL without a path, such as https://s3.example.com'),
  ),
  bucket: z.string().check(z.regex(/^[a-zA-Z0-9][\w.-]{2,62}$/, 'expected the name of a bucket')),
  /** A folder in the bucket that nothing else writes to. */
  prefix: z._default(
    boundedString(200).check(
      z.regex(/^(?:\w[\w.-]*(?:\/\w[\w.-]*)*\/?)?$/, 'expected a path such as tendril/backups'),
    ),
    '',
  ),
  region: z._default(
    z.string().check(z.regex(/^[\w-]{1,63}$/, 'expected a region such as eu-central-1')),
    'us-east-1',
  ),
  accessKey: credentialSchema,
  secretKey: credentialSchema,
});
export type S3Settings = z.output<typeof s3Schema>;

const specSchema = z.strictObject({
  /** Without it, the copies are in the orchestrator's data directory. */
  s3: z.optional(s3Schema),
  /** How long a copy stays after newer ones have superseded it. */
  retain: z._default(
    quantity(parseDurationMs, DURATION_PATTERN, 'a duration such as 30d', 1_000, 3_650 * DAY_MS),
    STORE_DEFAULTS.retain,
  ),
  siteQuota: z._default(
    quantity(parseBytes, BYTES_PATTERN, 'a size such as 100Gi', 1024 ** 2, 1024 ** 5),
    STORE_DEFAULTS.siteQuota,
  ),
});
export type BackupStoreSpec = z.output<typeof specSchema>;

export const backupStoreSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal(BACKUP_STORE),
  metadata: z.strictObject({
    name: z.literal(STORE_NAME, `an orchestrator has one backup store, called ${STORE_NAME}`),
    labels: z._default(labelsSchema, {}),
  }),
  spec: specSchema,
});

/** A BackupStore in the log and in the state. `text` is the sealed JSON of both keys. */
export interface SealedStoreSpec extends Omit<BackupStoreSpec, 's3'> {
  readonly s3?: Omit<S3Settings, 'accessKey' | 'secretKey'> & {
    readonly credentials: { readonly digest: string; readonly text: string };
  };
}

export function declaredStoreOf(state: OrchestratorState): SealedStoreSpec | undefined {
  return state.resource(BACKUP_STORE, STORE_NAME)?.spec as SealedStoreSpec | undefined;
}

export const backupStoreViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  /** As in a manifest, but without the credentials. */
  spec: z.strictObject({
    s3: z.optional(
      z.strictObject({
        endpoint: z.string(),
        bucket: z.string(),
        prefix: z.string(),
        region: z.string(),
        accessKey: z.string(),
        secretKey: z.string(),
      }),
    ),
    retain: z.string(),
    siteQuota: z.string(),
  }),
});
export type BackupStoreView = z.output<typeof backupStoreViewSchema>;

export const KEY_PATH = '/v1/backup-copies/key';
export const backupKeySchema = z.strictObject({ key: z.string() });

export const FORGET_PATH = '/v1/backup-copies/forget';
export interface ForgetRequest {
  readonly application: string;
  /** The id of the snapshot, or a prefix of it. */
  readonly id: string;
  /** Needed only if several sites have a copy with that id. */
  readonly site?: string | undefined;
}
export const forgottenSchema = z.strictObject({
  id: z.string(),
  /** The places that could not be searched, and may still have a copy. */
  problems: z.array(z.string()),
});
export type ForgottenCopy = z.output<typeof forgottenSchema>;
