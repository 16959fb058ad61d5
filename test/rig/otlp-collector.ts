/** An OTLP/HTTP receiver that decodes requests with OpenTelemetry's own protobuf definitions. */
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type Server } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';

// Generated from opentelemetry-proto. The latest versions of the package have no such decoder.
const { collector } = createRequire(import.meta.url)(
  '@opentelemetry/otlp-transformer/build/src/generated/root.js',
).opentelemetry.proto;

type Attributes = Record<string, string>;
interface KeyValue {
  readonly key: string;
  readonly value: object;
}

/** A span or a log record, with its ids in hex, and its enums and 64-bit numbers as strings. */
export interface ReceivedRecord {
  readonly resource: Attributes;
  readonly attributes: Attributes;
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId: string;
  readonly name?: string;
  readonly body?: { readonly stringValue: string };
}

const SIGNALS = {
  '/v1/traces': {
    request: collector.trace.v1.ExportTraceServiceRequest,
    response: collector.trace.v1.ExportTraceServiceResponse,
    fields: ['resourceSpans', 'scopeSpans', 'spans', 'rejectedSpans'],
  },
  '/v1/logs': {
    request: collector.logs.v1.ExportLogsServiceRequest,
    response: collector.logs.v1.ExportLogsServiceResponse,
    fields: ['resourceLogs', 'scopeLogs', 'logRecords', 'rejectedLogRecords'],
  },
} as const;

export class OtlpCollector {
  readonly spans: ReceivedRecord[] = [];
  readonly logs: ReceivedRecord[] = [];
  /** The headers and the uncompressed body of every request, including the refused ones. */
  readonly requests: { readonly headers: IncomingHttpHeaders; readonly body: Buffer }[] = [];
  status = 200;
  /** The number of records that each response reports as rejected. */
  rejected = 0;
  readonly #server: Server = createServer(async (request, response) => {
    const body = gunzipSync(await buffer(request));
    this.requests.push({ headers: request.headers, body });
    const isTrace = request.url === '/v1/traces';
    const isKnown = isTrace || request.url === '/v1/logs';
    const isProtobuf = request.headers['content-type'] === 'application/x-protobuf';
    response.statusCode = isKnown && isProtobuf ? this.status : 404;
    if (response.statusCode !== 200) return void response.end(request.headers.authorization);
    const signal = SIGNALS[isTrace ? '/v1/traces' : '/v1/logs'];
    (isTrace ? this.spans : this.logs).push(...decode(signal, body));
    const partialSuccess = { [signal.fields[3]]: this.rejected, errorMessage: 'too old' };
    response.end(signal.response.encode(this.rejected > 0 ? { partialSuccess } : {}).finish());
  });

  static async open(): Promise<OtlpCollector> {
    const opened = new OtlpCollector();
    await once(opened.#server.listen(0, '127.0.0.1'), 'listening');
    return opened;
  }

  get endpoint(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections();
    await once(this.#server.close(), 'close');
  }
}

function decode(
  { fields: [resources, scopes, items], request }: (typeof SIGNALS)[keyof typeof SIGNALS],
  body: Buffer,
): ReceivedRecord[] {
  const message = request.toObject(request.decode(body), { longs: String, enums: String });
  const hex = (id: Uint8Array = new Uint8Array()) => Buffer.from(id).toString('hex');
  const records: ReceivedRecord[] = [];
  for (const group of message[resources] ?? [])
    for (const scope of group[scopes])
      for (const item of scope[items])
        records.push({
          ...item,
          resource: attributesOf(group.resource.attributes),
          attributes: attributesOf(item.attributes),
          traceId: hex(item.traceId),
          spanId: hex(item.spanId),
          parentSpanId: hex(item.parentSpanId),
        });
  return records;
}

function attributesOf(pairs: readonly KeyValue[] = []): Attributes {
  return Object.fromEntries(pairs.map(({ key, value }) => [key, Object.values(value)[0]]));
}
