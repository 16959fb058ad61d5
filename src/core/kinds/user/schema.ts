/** A User: a person or a program that has tokens, and gets roles from role bindings. */
import * as z from 'zod/mini';
import { labelsSchema } from '../../model/labels.ts';
import { API_VERSION, nameSchema } from '../../model/spec/service.ts';

const userSpecSchema = z.strictObject({});
export type UserSpec = z.output<typeof userSpecSchema>;

export const userSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('User'),
  metadata: z.strictObject({ name: nameSchema, labels: z._default(labelsSchema, {}) }),
  spec: z.prefault(userSpecSchema, {}),
});

export const userViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  /** The user's roles, each with its scope, such as `developer in namespace shop`. */
  roles: z.array(z.string()),
  /** The number of tokens that have not expired. */
  tokens: z.int(),
  spec: userSpecSchema,
});
export type UserView = z.output<typeof userViewSchema>;
