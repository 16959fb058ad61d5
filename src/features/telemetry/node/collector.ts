/** Posts batches to a collector with OTLP/HTTP. Both the batch and the collector may be hostile. */
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import type * as z from 'zod/mini';
import { limits } from '../../../core/base/limits/limits.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import { readBody, sendRequest } from '../../../io/http-client.ts';
import { describeHttpFailure } from '../../../io/http-failure.ts';
import { telemetryLimits } from '../core/limits.ts';
import { eventRecordSchema, outputRecordSchema, spanSchema } from '../core/records.ts';
import { type BatchDelivery, deferred, type TelemetryBatch } from '../core/schema.ts';
import {
  countRejected,
  encodeEvents,
  encodeOutput,
  encodeSpans,
  type RecordOrigin,
} from './otlp.ts';

/**
 * The statuses that blame the batch. OTLP would give up on others too, such as 401 and 500, but an
 * operator can repair those, and the buffer is bounded.
 */
const REJECTING_STATUSES = [400, 413, 422];

export interface Collector {
  readonly endpoint: string;
  readonly headers: Readonly<Record<string, string>>;
  /** The name of the orchestrator that exports. */
  readonly orchestrator: string;
}

function signalOf<T>(
  path: string,
  schema: z.ZodMiniType<T>,
  encode: (origin: RecordOrigin, records: readonly T[]) => Buffer,
) {
  const reader = tolerant(schema);
  return (origin: RecordOrigin, lines: readonly string[]) => {
    const records = lines.flatMap((line) => reader.safeParse(parseJson(line)).data ?? []);
    return { path, body: encode(origin, records), invalid: lines.length - records.length };
  };
}

const ENCODERS = {
  traces: signalOf('/v1/traces', spanSchema, encodeSpans),
  events: signalOf('/v1/logs', eventRecordSchema, encodeEvents),
  output: signalOf('/v1/logs', outputRecordSchema, encodeOutput),
};

export async function packRecords(lines: Uint8Array): Promise<string> {
  return (await promisify(gzip)(lines)).toString('base64');
}

/** Never rejects. A problem never quotes the collector, whose response may repeat the headers. */
export async function postToCollector(
  { endpoint, headers, orchestrator }: Collector,
  { records, signal, site }: TelemetryBatch,
  stopped: AbortSignal,
): Promise<BatchDelivery> {
  const lines = await unpackRecords(records);
  if (lines === null) return rejection(Number.MAX_SAFE_INTEGER, 'a batch was damaged');
  const { body, invalid, path } = ENCODERS[signal]({ orchestrator, site }, lines);
  const call = new AbortController();
  const abort = () => call.abort();
  const timer = setTimeout(abort, stopped.aborted ? 0 : telemetryLimits.collectorTimeoutMs);
  stopped.addEventListener('abort', abort);
  try {
    const response = await sendRequest({
      to: new URL(endpoint.replace(/\/$/, '') + path),
      isExternal: true,
      method: 'POST',
      headers: {
        'user-agent': 'tendril',
        ...headers,
        'content-type': 'application/x-protobuf',
        'content-encoding': 'gzip',
      },
      body: await promisify(gzip)(body),
      maxHeaderBytes: limits.healthHeaderBytes,
      signal: call.signal,
    });
    const { statusCode: status = 0 } = response;
    const answer = await readBody(response, limits.healthHeaderBytes).catch(() => Buffer.alloc(0));
    const problem = `the collector responded with status ${status}`;
    if (REJECTING_STATUSES.includes(status)) return rejection(lines.length, problem);
    if (status < 200 || status > 299) return deferred(problem);
    const rejected = countRejected(answer);
    const cause =
      rejected > 0 ? 'the collector rejected some records' : 'some records were damaged';
    return rejection(rejected + invalid, cause);
  } catch (error) {
    return deferred(`the collector is unreachable: ${describeHttpFailure(error)}`);
  } finally {
    clearTimeout(timer);
    stopped.removeEventListener('abort', abort);
  }
}

function rejection(rejected: number, problem: string): BatchDelivery {
  return { isDeferred: false, rejected, problem: rejected > 0 ? problem : '' };
}

async function unpackRecords(records: string): Promise<string[] | null> {
  const options = { maxOutputLength: telemetryLimits.exportBatchBytes };
  try {
    const text = await promisify(gunzip)(Buffer.from(records, 'base64'), options);
    const lines = text.toString().split('\n').filter(Boolean);
    // Parsing many tiny invalid lines is slow, and no real record is that short.
    return lines.length * 32 > telemetryLimits.exportBatchBytes ? null : lines;
  } catch {
    return null;
  }
}
