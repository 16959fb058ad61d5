/** An Exporter, which sends telemetry to a collector, and the state of its buffers. */
import * as z from 'zod/mini';
import { DURATION_PATTERN, parseDurationMs } from '../../../core/base/duration.ts';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { BYTES_PATTERN, parseBytes } from '../../../core/base/quantity.ts';
import { hasLogin, parseUrl } from '../../../core/base/urls.ts';
import { labelsSchema } from '../../../core/model/labels.ts';
import { quantity } from '../../../core/model/spec/fields.ts';
import { API_VERSION } from '../../../core/model/spec/service.ts';
import { HIDDEN_VALUE } from '../../../core/model/views/audit.ts';
import { telemetryLimits } from './limits.ts';
import { SIGNALS } from './message-fields.ts';
import { unansweredSchema } from './trace-views.ts';

export const EXPORTER = 'Exporter';
/** The only allowed name, because an orchestrator has one set of buffers. */
export const EXPORTER_NAME = 'default';

const HEADER_NAME = /^(?!(?:host|connection|upgrade|transfer-encoding|content-.*)$)[\w-]{1,100}$/i;

function isEndpoint(text: string): boolean {
  const url = parseUrl(text);
  return !!url && /^https?:$/.test(url.protocol) && !hasLogin(url) && url.search + url.hash === '';
}

const headerValueSchema = boundedString(limits.pemBytes).check(
  z.regex(/^[ -~]*$/, 'expected one line of printable ASCII'),
  z.refine(
    (value) => value !== HIDDEN_VALUE,
    "is a placeholder, because tendril never shows a header's value; enter the value",
  ),
);

const exporterSpecSchema = z.strictObject({
  /** The base URL of an OTLP/HTTP receiver. `/v1/traces` or `/v1/logs` is appended to it. */
  endpoint: boundedString(limits.addressLength).check(
    z.refine(isEndpoint, 'expected a URL such as http://collector:4318; put logins into headers'),
  ),
  /** Sent with each request, and stored encrypted. */
  headers: z._default(
    z.record(z.string(), headerValueSchema).check(
      z.refine(
        (headers) => Object.keys(headers).every((name) => HEADER_NAME.test(name)),
        'has a name that is invalid, or that tendril sets itself',
      ),
      z.refine(
        (headers) => Object.keys(headers).length <= telemetryLimits.exporterHeaders,
        `expected at most ${telemetryLimits.exporterHeaders} headers`,
      ),
    ),
    {},
  ),
  signals: z._default(z.array(z.enum(SIGNALS)).check(z.minLength(1), maxItems(SIGNALS.length)), [
    'traces',
    'events',
  ]),
  /** How long each orchestrator collects records before it sends them. */
  interval: z._default(
    quantity(parseDurationMs, DURATION_PATTERN, 'a duration from 1s to 1h', 1_000, 3_600_000),
    30_000,
  ),
  /** The disk space for each signal at each orchestrator. */
  buffer: z._default(
    quantity(
      parseBytes,
      BYTES_PATTERN,
      'a size from 64Ki to 1Gi',
      64 * 1024,
      telemetryLimits.exportBufferBytes,
    ),
    32 * 1024 ** 2,
  ),
});
export type ExporterSpec = z.output<typeof exporterSpecSchema>;

export const exporterSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal(EXPORTER),
  metadata: z.strictObject({
    name: z.literal(EXPORTER_NAME, `an orchestrator has one exporter, called ${EXPORTER_NAME}`),
    labels: z._default(labelsSchema, {}),
  }),
  spec: exporterSpecSchema,
});

/** An Exporter in the log and in the state. `text` is the sealed JSON of its headers. */
export interface StoredExporterSpec extends Omit<ExporterSpec, 'headers'> {
  readonly headers: {
    readonly names: readonly string[];
    readonly digest: string;
    readonly text: string;
  };
}

export const exporterViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  /** As in a manifest, but without the values of the headers. */
  spec: z.strictObject({
    endpoint: z.string(),
    headers: z.optional(z.record(z.string(), z.string())),
    signals: z.array(z.enum(SIGNALS)),
    interval: z.string(),
    buffer: z.string(),
  }),
});
export type ExporterView = z.output<typeof exporterViewSchema>;

const bufferViewSchema = z.strictObject({
  /** The path to the orchestrator that has the buffer. Empty for this one. */
  site: z.string(),
  signal: z.enum(SIGNALS),
  /** The records that wait, and their size. */
  records: z.int(),
  bytes: z.int(),
  /** The records that were lost because the buffer or the disk was full, or that were rejected. */
  dropped: z.int(),
  /** When the collector last accepted records. Null if it has not since the process started. */
  exportedAtMs: z.nullable(z.number()),
  /** Why records are waiting or missing. May be empty. */
  problem: z.string(),
});
export type BufferView = z.output<typeof bufferViewSchema>;

export const bufferListSchema = z.strictObject({
  items: z.array(bufferViewSchema),
  unanswered: unansweredSchema,
});
export type BufferList = z.output<typeof bufferListSchema>;

export const BATCH_PATH = '/v1/children/telemetry';

/** Records on their way to the collector. A batch without records tests whether the way is open. */
export const batchSchema = z.object({
  /** The path from the sender to the orchestrator that recorded them. Empty for the sender. */
  site: boundedString(limits.nodePathLength).check(z.regex(/^(?:[a-z0-9-]+(?:\/[a-z0-9-]+)*)?$/)),
  signal: z.enum(SIGNALS),
  /** One line of JSON for each record, compressed with gzip, in base64. */
  records: boundedString(2 * telemetryLimits.exportBatchBytes),
});
export type TelemetryBatch = z.output<typeof batchSchema>;

export const deliverySchema = z.object({
  /** If true, the sender keeps the batch and tries again later. */
  isDeferred: z.boolean(),
  /** The number of records that will never be accepted. */
  rejected: z.int().check(z.minimum(0)),
  problem: boundedString(limits.reasonLength),
});
export type BatchDelivery = z.output<typeof deliverySchema>;

export function deferred(problem: string): BatchDelivery {
  return { isDeferred: true, rejected: 0, problem: problem.slice(0, limits.reasonLength) };
}
