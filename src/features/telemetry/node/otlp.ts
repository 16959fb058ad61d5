/**
 * Encodes records as OTLP requests. The field numbers come from opentelemetry-proto 1.x, and the
 * attribute names follow the semantic conventions where one exists.
 */
import { scopeOfEvent } from '../../../core/access/scopes.ts';
import { namespaceOf, relativeName } from '../../../core/base/namespaces.ts';
import type { EventRecord, OutputRecord, Span } from '../core/records.ts';
import {
  bytesField,
  fixed64Field,
  integerField,
  readFirstField,
  stringField,
} from '../formats/protobuf.ts';

type Attributes = Readonly<Record<string, string | number | undefined>>;

/** Where records come from: the orchestrator that exports them, and the path to their site. */
export interface RecordOrigin {
  readonly orchestrator: string;
  readonly site: string;
}

const SPAN_KINDS = { step: 1, request: 2, assigned: 4, received: 5 } as const;
const STATUS_ERROR = 2;
const SEVERITIES = { info: [9, 'INFO'], warning: [13, 'WARN'] } as const;

/** Returns an `ExportTraceServiceRequest`. */
export function encodeSpans(origin: RecordOrigin, spans: readonly Span[]): Buffer {
  return encodeRequest(origin, spans, resourceOfReplica, (span) => {
    const [method, route] = span.kind === 'request' ? span.name.split(' ') : [];
    // By the conventions for HTTP servers, a status below 500 is the client's error.
    const isError = span.error !== undefined && (span.status ?? 500) >= 500;
    return [
      ...idField(1, span.trace),
      ...idField(2, span.id),
      ...idField(4, span.parent),
      stringField(5, span.name),
      integerField(6, SPAN_KINDS[span.kind]),
      timeField(7, span.startMs),
      timeField(8, span.endMs),
      ...attributeFields(9, {
        'http.request.method': method,
        'http.route': route,
        'http.response.status_code': span.status,
        'error.type': span.error,
        'user.name': span.user,
        ...attributesOfSubject(span.subject),
      }),
      ...(isError ? [bytesField(15, [integerField(3, STATUS_ERROR)])] : []),
    ];
  });
}

/** Returns an `ExportLogsServiceRequest`. */
export function encodeEvents(origin: RecordOrigin, events: readonly EventRecord[]): Buffer {
  return encodeRequest(origin, events, resourceOfReplica, (event) => {
    const [severity, severityText] = SEVERITIES[event.level];
    return [
      timeField(1, event.atMs),
      integerField(2, severity),
      stringField(3, severityText),
      bytesField(5, [stringField(1, `${event.subject} ${event.message}`)]),
      ...attributeFields(6, attributesOfSubject(event.subject)),
      ...idField(9, event.trace),
      ...idField(10, event.span),
    ];
  });
}

/** Returns an `ExportLogsServiceRequest`. */
export function encodeOutput(origin: RecordOrigin, lines: readonly OutputRecord[]): Buffer {
  const resourceOf = ({ instance, node, service }: OutputRecord) => ({
    'service.name': relativeName(service, namespaceOf(service)),
    'service.namespace': namespaceOf(service),
    'service.instance.id': instance,
    'host.name': node,
  });
  return encodeRequest(origin, lines, resourceOf, ({ atMs, line }) => [
    timeField(1, atMs),
    bytesField(5, [stringField(1, line)]),
  ]);
}

/** Reads the number of rejected records from the `partial_success` of either kind of response. */
export function countRejected(response: Uint8Array): number {
  const partial = readFirstField(response);
  const count = typeof partial === 'object' ? readFirstField(partial) : undefined;
  return typeof count === 'number' ? count : 0;
}

/** The requests for spans and for logs nest their resources, scopes and records alike. */
function encodeRequest<T>(
  { orchestrator, site }: RecordOrigin,
  records: readonly T[],
  resourceOf: (record: T) => Attributes,
  fieldsOf: (record: T) => readonly Buffer[],
): Buffer {
  const groups = new Map<string, { readonly resource: Attributes; readonly items: Buffer[] }>();
  for (const record of records) {
    const resource = resourceOf(record);
    const key = JSON.stringify(resource);
    const group = groups.get(key) ?? { resource, items: [] };
    group.items.push(bytesField(2, fieldsOf(record)));
    groups.set(key, group);
  }
  const place = { 'tendril.orchestrator': orchestrator, 'tendril.site': site || undefined };
  const scope = bytesField(1, [stringField(1, 'tendril')]);
  return Buffer.concat(
    [...groups.values()].map(({ items, resource }) =>
      bytesField(1, [
        bytesField(1, attributeFields(1, { ...resource, ...place })),
        bytesField(2, [scope, ...items]),
      ]),
    ),
  );
}

function resourceOfReplica({ replica }: { readonly replica: string }): Attributes {
  return { 'service.name': 'tendril', 'host.name': replica };
}

function attributesOfSubject(subject: string | undefined): Attributes {
  const namespace = scopeOfEvent({ subject: subject ?? '' })?.namespace;
  return { 'tendril.subject': subject, 'tendril.namespace': namespace };
}

function attributeFields(number: number, attributes: Attributes): Buffer[] {
  return Object.entries(attributes).flatMap(([key, value]) => {
    if (value === undefined) return [];
    const encoded = typeof value === 'string' ? stringField(1, value) : integerField(3, value);
    return bytesField(number, [stringField(1, key), bytesField(2, [encoded])]);
  });
}

function idField(number: number, hex: string | undefined): Buffer[] {
  return hex === undefined ? [] : [bytesField(number, [Buffer.from(hex, 'hex')])];
}

function timeField(number: number, atMs: number): Buffer {
  return fixed64Field(number, BigInt(Math.round(atMs)) * 1_000_000n);
}
