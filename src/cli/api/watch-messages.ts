/** Reads the messages of a watch. */
import * as z from 'zod/mini';
import { must } from '../../core/base/assert.ts';
import { kindWithSingular } from '../../core/kinds/registry.ts';
import { CodedError } from '../../core/model/errors.ts';
import {
  childViewSchema,
  eventViewSchema,
  instanceViewSchema,
  type ViewChange,
} from '../../core/model/views/views.ts';
import { accept } from './accept.ts';

/** A change; or `synced`, when the client has received everything that existed at the start. */
export type WatchMessage = ViewChange | { readonly kind: 'synced' };

/** The schemas of what can be watched apart from resources. */
const VIEW_SCHEMAS: Readonly<Record<string, z.core.$ZodType>> = {
  instance: instanceViewSchema,
  child: childViewSchema,
  event: eventViewSchema,
};
const findViewSchema = (kind: string) =>
  Object.hasOwn(VIEW_SCHEMAS, kind) ? VIEW_SCHEMAS[kind] : kindWithSingular(kind)?.viewSchema;
const changeSchema = z.object({
  kind: z.string().check(z.refine(findViewSchema)),
  name: z.string(),
  view: z.optional(z.nullable(z.unknown())),
});

export function readChange(data: string): WatchMessage {
  const { kind, name, view } = accept(changeSchema, parseJson(data));
  const schema = must(findViewSchema(kind), `a schema of ${kind}`);
  const known = view === null || view === undefined ? null : accept(schema, view);
  const isOwnKind = ['service', 'instance', 'child', 'event'].includes(kind);
  // The cast is safe, because `view` was validated with the schema of this kind.
  return (
    isOwnKind
      ? { kind, name, view: known }
      : { kind: 'resource', resource: kind, name, view: known }
  ) as ViewChange;
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new CodedError(
      'unavailable',
      'the server sent a watch event that is not JSON',
      [],
      error,
    );
  }
}
