/**
 * Compilers that make Fastify validate requests with the zod schemas, so that it loads neither ajv
 * nor fast-json-stringify. Responses are not validated, because they come from typed views.
 */
import type { FastifySchemaCompiler, FastifyServerOptions, RouteOptions } from 'fastify';
import type * as z from 'zod/mini';
import { extensible } from '../core/model/compatibility.ts';
import { CodedError } from '../core/model/errors.ts';
import { validate } from '../core/model/validation.ts';

const compileValidator: FastifySchemaCompiler<unknown> =
  ({ schema, httpPart }) =>
  (data) => {
    // Fastify passes null if there is no body.
    const result = validate(schema as unknown as z.core.$ZodType, data ?? undefined);
    if (result.ok) return { value: result.value };
    const prefix = httpPart === 'querystring' ? '?' : httpPart === 'params' ? ':' : '';
    const details = result.error.map(({ field, message }) => ({ field: prefix + field, message }));
    return { error: new CodedError('invalid_request', '', details) };
  };

/** Members may run a later release, because an upgrade reaches them before their orchestrator. */
export function acceptNewFieldsOfMembers(route: RouteOptions): void {
  if (route.config?.access !== 'certificate') return;
  route.validatorCompiler = ({ schema, ...part }) =>
    compileValidator({ ...part, schema: extensible(schema as unknown as z.core.$ZodType) });
}

export const schemaController = {
  compilersFactory: {
    buildValidator: () => compileValidator,
    buildSerializer: () => () => JSON.stringify,
  },
  // Fastify's types describe only ajv's compilers, but it calls these in the same way.
} as unknown as NonNullable<FastifyServerOptions['schemaController']>;
