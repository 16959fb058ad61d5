/**
 * Converts the files of constellations (c12s). A topology file (listing 5.4) becomes a Topology:
 * the payload's labels apply to every node, except that a node with its own labels gets only those.
 * The configuration of the queue service, blackhole (listing 5.5), becomes Queues.
 */
import * as z from 'zod/mini';
import { toName } from '../../../core/base/ids.ts';
import { boundedString } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { ForeignFormat } from '../../../core/model/foreign-format.ts';
import { labelsSchema } from '../../../core/model/labels.ts';
import { durationSchema } from '../../../core/model/spec/fields.ts';
import { API_VERSION } from '../../../core/model/spec/service.ts';
import { formationLimits } from './limits.ts';

const text = boundedString(limits.labelValueLength).check(
  z.minLength(1),
  z.regex(/[A-Za-z0-9]/, 'must contain at least one letter or digit'),
);

/** The thesis prints `24 h` and `1 GB`, but durations and amounts have no space here. */
function joinUnit(value: string): string {
  return value.replace(/^(\d+(?:\.\d+)?) (ms|[smhd]|[kKMGT]i?B)$/, '$1$2');
}
const period = z.pipe(
  z.transform((value: unknown) => (typeof value === 'string' ? joinUnit(value) : value)),
  durationSchema,
);
const labelsWithUnits = labelsSchema.check(
  z.overwrite((all) =>
    Object.fromEntries(Object.entries(all).map(([key, value]) => [key, joinUnit(value)])),
  ),
);
const selector = z.optional(z.strictObject({ labels: labelsWithUnits }));
const machine = z.nullable(z.strictObject({ name: z.optional(text), selector }));

/** Every key of a cluster but `retention` is the id of a machine. */
const cluster = z.catchall(
  z.object({ retention: z.optional(z.strictObject({ period })) }),
  machine,
);

const constellationsFileSchema = z.strictObject({
  constellations: z.strictObject({
    version: z.literal('v1', 'expected v1'),
    kind: z.literal('Topology', 'expected Topology'),
    metadata: z.optional(
      z.strictObject({
        taskName: z.optional(z.string()),
        queue: z.optional(text),
        namespace: z.optional(text),
        // Has no effect, because a topology always uses a queue of its own namespace.
        forceNamespaceQueue: z.optional(z.boolean()),
      }),
    ),
    payload: z.strictObject({
      name: text,
      selector,
      // Each cluster gets a copy of the labels, so their number is checked before the conversion.
      topology: z
        .record(text, z.record(text, cluster))
        .check(
          z.refine(
            (regions) =>
              Object.values(regions).flatMap(Object.keys).length <=
              formationLimits.convertedClusters,
            `expected at most ${formationLimits.convertedClusters} clusters`,
          ),
        ),
    }),
  }),
});
type ConstellationsFile = z.output<typeof constellationsFileSchema>;

export const constellationsFormat: ForeignFormat<ConstellationsFile> = {
  matches: (value) => typeof value === 'object' && value !== null && 'constellations' in value,
  schema: constellationsFileSchema,
  convert: (file) => [topologyFromConstellations(file)],
};

/** Converts the file to a Topology manifest, which the caller still has to validate. */
function topologyFromConstellations({ constellations }: ConstellationsFile): unknown {
  const { metadata, payload } = constellations;
  const labels = payload.selector?.labels ?? {};
  const regions = mapNamed(payload.topology, (clusters) =>
    mapNamed(clusters, ({ retention, ...machines }) => ({
      labels,
      ...(retention && { retention: retention.period }),
      nodes: mapNamed(machines, (machine) => ({
        ...(machine?.name !== undefined && { name: toName(machine.name) }),
        ...(machine?.selector && { labels: machine.selector.labels }),
      })),
    })),
  );
  return {
    apiVersion: API_VERSION,
    kind: 'Topology',
    metadata: {
      name: toName(payload.name),
      ...(metadata?.namespace !== undefined && { namespace: toName(metadata.namespace) }),
      labels,
    },
    spec: { regions, ...(metadata?.queue !== undefined && { queue: toName(metadata.queue) }) },
  };
}

const queue = z.strictObject({
  namespace: z.optional(text),
  retry: z.optional(
    z.strictObject({
      delay: z.enum(['linear', 'exp']),
      doubling: z.optional(z.number()),
      limit: z.optional(z.int()),
    }),
  ),
  maxWorkers: z.optional(z.int()),
  capacity: z.optional(z.int()),
  tokens: z.optional(z.int()),
  fillInterval: z.optional(
    z.strictObject({ interval: z.int(), rate: z.enum(['ms', 's', 'm', 'h']) }),
  ),
});

/** `db` and `instrument` name other services of c12s, which Tendril does not need. */
const queueFileSchema = z.strictObject({
  blackhole: z.strictObject({
    db: z.optional(z.unknown()),
    queue: z.record(text, queue).check(z.refine((all) => Object.keys(all).length > 0, 'is empty')),
    instrument: z.optional(z.unknown()),
  }),
});

export const queueFileFormat: ForeignFormat<z.output<typeof queueFileSchema>> = {
  matches: (value) => typeof value === 'object' && value !== null && 'blackhole' in value,
  schema: queueFileSchema,
  convert: ({ blackhole }) => Object.entries(blackhole.queue).map(convertQueue),
};

function convertQueue([name, fields]: [string, z.output<typeof queue>]): unknown {
  const { capacity, fillInterval, maxWorkers, namespace, retry } = fields;
  const operations = {
    maxWorkers,
    capacity,
    fillInterval: fillInterval && `${fillInterval.interval}${fillInterval.rate}`,
    retry: retry && { delay: retry.delay === 'exp' ? 'exponential' : 'linear', limit: retry.limit },
  };
  return {
    apiVersion: API_VERSION,
    kind: 'Queue',
    metadata: { name: toName(name), ...(namespace && { namespace: toName(namespace) }) },
    spec: { operations },
  };
}

function mapNamed<From, To>(
  record: Readonly<Record<string, From>>,
  convert: (value: From) => To,
): Record<string, To> {
  return Object.fromEntries(
    Object.entries(record).map(([name, value]) => [toName(name), convert(value)]),
  );
}
