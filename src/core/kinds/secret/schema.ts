/** A Secret: values that only the instances of services can read. */

import * as z from 'zod/mini';
import { limits } from '../../base/limits/limits.ts';
import { labelsSchema } from '../../model/labels.ts';
import { contentsProgressSchema, valueNameSchema } from '../../model/messages/node-contents.ts';
import { fullNameSchema, metadataSchema } from '../../model/names.ts';
import { selectorSchema } from '../../model/selector-schema.ts';
import { sitePathSchema } from '../../model/sites/site-path.ts';
import { API_VERSION } from '../../model/spec/service.ts';
import { nodesSchema } from '../config/schema.ts';

/** The schema of a secret's value. Its validation errors must never quote the value. */
const valueSchema = z
  .string({
    error: ({ input }) =>
      input === null
        ? 'has no value, because tendril never shows secret values; add the value, or remove the secret from the file'
        : 'expected a string; put the value in quotes',
  })
  .check(
    z.refine(
      (text) => !text.includes('\0'),
      'contains a NUL character, which cannot be passed to a program',
    ),
  );

/** Which nodes and sites get a secret. */
const scopeFields = {
  nodes: z.optional(nodesSchema),
  /** The name under which services use the secret. Defaults to the secret's own name. */
  provides: z.optional(fullNameSchema),
  /** Only the declared Site with this path gets the secret. */
  site: z.optional(sitePathSchema),
  /** Only the declared Sites whose labels match this selector get the secret. */
  sites: z.optional(selectorSchema),
};

const secretFieldsSchema = z.strictObject({
  ...scopeFields,
  data: z.record(valueNameSchema, valueSchema).check(
    z.refine((data) => {
      const count = Object.keys(data).length;
      return count > 0 && count <= limits.secretValues;
    }, `expected 1 to ${limits.secretValues} values`),
    z.refine(
      (data) => Object.values(data).join('').length <= limits.secretBytes,
      `expected at most ${limits.secretBytes} characters in all values together`,
    ),
  ),
});

export const secretSpecSchema = secretFieldsSchema.check(
  z.refine(({ site, sites }) => site === undefined || sites === undefined, {
    path: ['sites'],
    error: 'cannot be combined with site; remove one of them',
  }),
  z.refine(({ provides, site, sites }) => provides === undefined || (site ?? sites) !== undefined, {
    path: ['provides'],
    error: 'needs site or sites; the default is the secret that has this name itself',
  }),
  z.refine(({ nodes, site, sites }) => nodes === undefined || (site ?? sites) === undefined, {
    path: ['nodes'],
    error: 'cannot be combined with site or sites; use the secret in a service instead',
  }),
);
export type SecretSpec = z.output<typeof secretSpecSchema>;

export const secretSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('Secret'),
  metadata: metadataSchema,
  spec: secretSpecSchema,
});

/** The encrypted form in which a secret is stored in the log and in the state. */
export interface SealedSecretSpec extends Readonly<Omit<SecretSpec, 'data'>> {
  /** A keyed digest of each value, followed by a space and its salt if it has one. */
  readonly digests: Readonly<Record<string, string>>;
  /** A keyed digest of all values together. */
  readonly digest: string;
  /** All values as JSON, sealed with the key of the voters. */
  readonly text: string;
}

export const secretViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  /** The services that use this secret, and the tasks, as `task/NAME`. */
  usedBy: z.array(z.string()),
  /** How many nodes have the secret, if nodes receive it as files. */
  progress: z.optional(contentsProgressSchema),
  /** The view shows only the names of the secret's values, never the values themselves. */
  spec: z.strictObject({
    ...scopeFields,
    data: z.record(z.string(), z.null()),
  }),
});
export type SecretView = z.output<typeof secretViewSchema>;
