/**
 * Converts a constellations topology file (c12s, section 5.2.2, listing 5.4) to a Topology. The
 * payload's labels apply to every node, except that a node with its own labels gets only those.
 */
import * as z from 'zod/mini';
import { toName } from '../../../core/base/ids.ts';
import { boundedString } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { ForeignFormat } from '../../../core/model/foreign-format.ts';
import { labelsSchema } from '../../../core/model/labels.ts';
import { durationSchema } from '../../../core/model/spec/fields.ts';
import { API_VERSION } from '../../../core/model/spec/service.ts';

const text = boundedString(limits.labelValueLength).check(
  z.minLength(1),
  z.regex(/[A-Za-z0-9]/, 'must contain at least one letter or digit'),
);
const selector = z.optional(z.strictObject({ labels: labelsSchema }));
const machine = z.nullable(z.strictObject({ name: z.optional(text), selector }));

/** Every key of a cluster but `retention` is the id of a machine. */
const cluster = z.catchall(
  z.object({ retention: z.optional(z.strictObject({ period: durationSchema })) }),
  machine,
);

export const constellationsFileSchema = z.strictObject({
  constellations: z.strictObject({
    version: z.literal('v1', 'expected v1'),
    kind: z.literal('Topology', 'expected Topology'),
    metadata: z.optional(
      z.strictObject({
        taskName: z.optional(z.string()),
        queue: z.optional(text),
        // Accept these two fields because the authors' example files have them, although the
        // format's namespaces do not exist here.
        namespace: z.optional(z.string()),
        forceNamespaceQueue: z.optional(z.boolean()),
      }),
    ),
    payload: z.strictObject({
      name: text,
      selector,
      topology: z.record(text, z.record(text, cluster)),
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
export function topologyFromConstellations({ constellations }: ConstellationsFile): unknown {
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
    metadata: { name: toName(payload.name), labels },
    spec: { regions, ...(metadata?.queue !== undefined && { queue: toName(metadata.queue) }) },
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
