/**
 * The ValueSet resource: settings for all sites, or for the sites with certain labels (ADR 0019).
 */
import * as z from 'zod/mini';
import { labelsSchema } from '../../../core/model/labels.ts';
import { selectorSchema } from '../../../core/model/selector-schema.ts';
import { API_VERSION, nameSchema } from '../../../core/model/spec/service.ts';
import { siteValuesSchema } from '../../sites/core/schema.ts';

const valueSetSpecSchema = z.strictObject({
  /** A selector for the labels of declared Sites. Without it, the values are the defaults. */
  sites: z.optional(selectorSchema),
  values: siteValuesSchema,
});
export type ValueSetSpec = z.output<typeof valueSetSpecSchema>;

export const valueSetSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('ValueSet'),
  metadata: z.strictObject({ name: nameSchema, labels: z._default(labelsSchema, {}) }),
  spec: valueSetSpecSchema,
});

export const valueSetViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  spec: valueSetSpecSchema,
});
export type ValueSetView = z.output<typeof valueSetViewSchema>;

const siteSettingSchema = z.strictObject({
  /** The key of a value, or the name under which services use a secret. */
  name: z.string(),
  /** The resource that declares it, such as `valueset/defaults`. */
  source: z.string(),
  /** In words, which sites that resource is for. */
  sites: z.string(),
  /** The sites that get it, because they have no more specific declaration. */
  at: z.array(z.string()),
  /** Only for a value. */
  value: z.optional(z.string()),
  /** Only for a secret, whose values are never shown. */
  keys: z.optional(z.array(z.string())),
  /** The application to which the secret belongs. */
  application: z.optional(z.string()),
});
export type SiteSetting = z.output<typeof siteSettingSchema>;

export const siteSettingsSchema = z.strictObject({ items: z.array(siteSettingSchema) });
export type SiteSettings = z.output<typeof siteSettingsSchema>;
