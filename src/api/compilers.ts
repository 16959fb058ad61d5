/**
 * Compilers that make Fastify validate requests with the zod schemas, so that it loads neither ajv
 * nor fast-json-stringify. Responses are not validated, because they come from typed views.
 */
import type { FastifySchemaCompiler, FastifyServerOptions } from 'fastify';
import type * as z from 'zod/mini';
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

export const schemaController = {
  compilersFactory: {
    buildValidator: () => compileValidator,
    buildSerializer: () => () => JSON.stringify,
  },
  // Fastify's types describe only ajv's compilers, but it calls these in the same way.
} as unknown as NonNullable<FastifyServerOptions['schemaController']>;
