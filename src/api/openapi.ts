/** Generates the OpenAPI 3.1 document from the schemas of the routes and the error table. */
import swagger, { type SwaggerTransform } from '@fastify/swagger';
import fastify from 'fastify';
import {
  jsonSchemaTransform,
  jsonSchemaTransformObject,
  type ZodTypeProvider,
} from 'fastify-type-provider-zod';
import { ERRORS, type ErrorCode } from '../core/model/errors.ts';
import { schemaController } from './compilers.ts';
import type { Api } from './context.ts';

/**
 * Builds the OpenAPI document. `addRoutes` registers the routes on a separate server, which exists
 * only for this purpose.
 */
export async function makeOpenApiDocument(addRoutes: (routes: Api) => void): Promise<object> {
  const app = fastify({ schemaController }).withTypeProvider<ZodTypeProvider>();
  await app.register(swagger, openApiOptions);
  await app.register((routes, _options, done) => {
    addRoutes(routes);
    done();
  });
  await app.ready();
  return withoutUnused(app.swagger());
}

const openApiOptions = {
  openapi: {
    openapi: '3.1.0',
    info: {
      title: 'Tendril',
      version: 'v1',
      description:
        'The API of an orchestrator: a root or a cluster. All errors have the same format, and docs/reference/errors.md lists their codes. ' +
        '`x-permission` is the permission that a route needs; with `any`, it depends on the request (docs/reference/permissions.md). ' +
        'Writes accept an Idempotency-Key: a request repeated with the same key is applied only once.',
    },
    components: {
      securitySchemes: {
        token: {
          type: 'http' as const,
          scheme: 'bearer',
          description: 'tendril user create NAME --role ROLE',
        },
      },
    },
    security: [{ token: [] }],
  },
  transform: withErrors(),
  transformObject: jsonSchemaTransformObject,
};

const ANY_ROUTE: readonly ErrorCode[] = ['internal', 'unavailable'];
const WITH_INPUT: readonly ErrorCode[] = ['invalid_request'];
const WITH_BODY: readonly ErrorCode[] = ['too_large', 'too_slow'];
const WITH_TOKEN: readonly ErrorCode[] = [
  'unauthenticated',
  'rate_limited',
  'token_unknown',
  'token_expired',
  'forbidden',
];

/** Adds the errors of each route, grouped by status. */
function withErrors(): SwaggerTransform {
  return (input) => {
    const transformed = jsonSchemaTransform(input as Parameters<typeof jsonSchemaTransform>[0]);
    const { errors = [], permission } = input.route.config ?? {};
    const { body, params, querystring } = input.schema ?? {};
    const codes = [
      ...(body || params || querystring ? WITH_INPUT : []),
      ...(permission ? WITH_TOKEN : []),
      ...(body ? WITH_BODY : []),
      ...errors,
      ...ANY_ROUTE,
    ];
    const schema = transformed.schema as Record<string, unknown>;
    if (schema.hide) return transformed;
    schema.response = { ...describedSuccess(schema), ...errorResponses(codes) };
    if (permission === undefined) schema.security = [];
    else schema['x-permission'] = permission;
    return transformed;
  };
}

function describedSuccess(schema: Record<string, unknown>): Record<string, unknown> {
  const described: Record<string, unknown> = {};
  const given = (schema.response ?? { 200: undefined }) as Record<string, unknown>;
  const text = (schema.produces as string[] | undefined)?.[0];
  for (const [status, answer] of Object.entries(given)) {
    const content =
      answer !== undefined
        ? { 'application/json': { schema: answer } }
        : { [text ?? '*/*']: { schema: { type: 'string' } } };
    described[status] = { description: 'Success', content };
  }
  return described;
}

function errorResponses(codes: readonly ErrorCode[]): Record<string, unknown> {
  const byStatus = new Map<number, ErrorCode[]>();
  for (const code of new Set(codes))
    byStatus.set(ERRORS[code].status, [...(byStatus.get(ERRORS[code].status) ?? []), code]);
  const responses: Record<string, unknown> = {};
  for (const [status, group] of byStatus)
    responses[status] = {
      description: group.map((code) => `\`${code}\`: ${ERRORS[code].message}.`).join(' '),
      content: { 'application/json': { schema: { $ref: '#/components/schemas/Error' } } },
    };
  return responses;
}

/**
 * Removes unused components. The library generates each schema for both requests and responses, and
 * often only one of the two is used.
 */
function withoutUnused<T extends object>(document: T): T {
  const components = (document as { components?: { schemas?: Record<string, unknown> } })
    .components;
  const all = components?.schemas;
  if (components === undefined || all === undefined) return document;
  const used = new Set<string>();
  const look = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return;
    const reference = (value as { readonly $ref?: unknown }).$ref;
    const name =
      typeof reference === 'string' ? reference.replace('#/components/schemas/', '') : undefined;
    if (name !== undefined && !used.has(name)) {
      used.add(name);
      look(all[name]);
    }
    for (const inner of Object.values(value)) look(inner);
  };
  look({ ...document, components: undefined });
  const schemas = Object.fromEntries(Object.entries(all).filter(([name]) => used.has(name)));
  return { ...document, components: { ...components, schemas } };
}
