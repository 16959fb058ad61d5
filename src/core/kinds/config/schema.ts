/** A Config: named values that services use as environment variables or files. */
import * as z from 'zod/mini';
import { limits } from '../../base/limits/limits.ts';
import { labelsSchema } from '../../model/labels.ts';
import { contentsProgressSchema, valueNameSchema } from '../../model/messages/node-contents.ts';
import { metadataSchema } from '../../model/names.ts';
import { selectorSchema } from '../../model/selector-schema.ts';
import { API_VERSION } from '../../model/spec/service.ts';
import { explainMisspelt, siteInputsOf } from '../../model/spec/templates.ts';

/** Which nodes get the values as files. */
export const nodesSchema = z.strictObject({ select: selectorSchema });

export const configSpecSchema = z.strictObject({
  nodes: z.optional(nodesSchema),
  data: z.record(valueNameSchema, z.string()).check(
    z.refine(
      (data) => Object.keys(data).length <= limits.configValues,
      `expected at most ${limits.configValues} values`,
    ),
    z.refine(
      (data) => sizeOf(data) <= limits.configBytes,
      `expected at most ${limits.configBytes} characters in all values together`,
    ),
  ),
});
export type ConfigSpec = z.output<typeof configSpecSchema>;

export const configSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('Config'),
  metadata: metadataSchema,
  spec: configSpecSchema.check((context) => {
    for (const [name, text] of Object.entries(context.value.data)) {
      const [input] = context.value.nodes ? siteInputsOf({ env: { text }, files: [] }) : [];
      const message = input
        ? `\${site.${input}} is not available in a config with spec.nodes; use the config in a service instead`
        : explainMisspelt(text);
      if (message !== null)
        context.issues.push({ code: 'custom', path: ['data', name], message, input: text });
    }
  }),
});

export const configViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  /** The services that use this config, and the tasks, as `task/NAME`. */
  usedBy: z.array(z.string()),
  /** How many nodes have the config, if nodes receive it as files. */
  progress: z.optional(contentsProgressSchema),
  spec: configSpecSchema,
});
export type ConfigView = z.output<typeof configViewSchema>;

function sizeOf(data: Readonly<Record<string, string>>): number {
  return Object.values(data).reduce((sum, text) => sum + text.length, 0);
}
