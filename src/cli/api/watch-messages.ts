/** Reads the messages of a watch. */
import * as z from 'zod/mini';
import { must } from '../../core/base/assert.ts';
import { KINDS } from '../../core/kinds/registry.ts';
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

/** The schema of each kind that can be watched. */
const VIEW_SCHEMAS: Readonly<Record<string, z.core.$ZodType>> = {
  ...Object.fromEntries(KINDS.map(({ singular, viewSchema }) => [singular, viewSchema])),
  instance: instanceViewSchema,
  child: childViewSchema,
  event: eventViewSchema,
};
const changeSchema = z.object({
  kind: z.enum(Object.keys(VIEW_SCHEMAS)),
  name: z.string(),
  view: z.optional(z.nullable(z.unknown())),
});

export function readChange(data: string): WatchMessage {
  const { kind, name, view } = accept(changeSchema, parseJson(data));
  const schema = must(VIEW_SCHEMAS[kind], `a schema of ${kind}`);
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
