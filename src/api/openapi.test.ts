import { afterAll, beforeAll, expect, test } from 'vitest';
import { DURATION_PATTERN } from '../core/base/duration.ts';
import { BYTES_PATTERN, CORES_PATTERN } from '../core/base/quantity.ts';
import { ERRORS } from '../core/model/errors.ts';
import { type ApiRig, call, startApi } from './testing/api-rig.ts';
import { VIEWER } from './testing/memory-backend.ts';

interface Operation {
  readonly operationId?: string;
  readonly summary?: string;
  readonly security?: unknown[];
  readonly parameters?: readonly { readonly name: string; readonly schema: unknown }[];
  readonly responses: Record<
    string,
    {
      readonly description: string;
      readonly content?: Record<string, { readonly schema: unknown }>;
    }
  >;
}

let rig: ApiRig;
let document: {
  openapi: string;
  paths: Record<string, Record<string, Operation>>;
  components: { schemas: Record<string, Record<string, unknown>> };
};

beforeAll(async () => {
  rig = await startApi({
    admission: {
      caPem: '',
      peerOf: () => null,
      join: () => Promise.reject(new Error('not asked')),
      renew: () => Promise.reject(new Error('not asked')),
    },
  });
  document = (await call(rig, '/openapi.json', { token: VIEWER })).json;
});
afterAll(() => rig.close());

function operations(): Operation[] {
  return Object.values(document.paths).flatMap((path) => Object.values(path));
}

test('is OpenAPI 3.1 and names every operation once', () => {
  expect(document.openapi).toBe('3.1.0');
  const ids = operations().map(({ operationId }) => operationId);
  expect(ids).not.toContain(undefined);
  expect(new Set(ids).size).toBe(ids.length);
  expect(ids).toContain('putService');
  for (const { summary } of operations()) expect(summary).toBeTruthy();
});

test('every reference exists, and every component is used', () => {
  const referred = new Set(
    [...JSON.stringify(document).matchAll(/"#\/components\/schemas\/([^"]+)"/g)].map(
      ([, name]) => name,
    ),
  );
  expect([...referred].sort()).toEqual(Object.keys(document.components.schemas).sort());
});

test('lists the errors of each operation by status', () => {
  const known = new Set<number>(Object.values(ERRORS).map(({ status }) => status));
  for (const { responses } of operations()) {
    expect(Object.keys(responses)).toContain('500');
    for (const status of Object.keys(responses))
      expect(status === '200' || known.has(Number(status))).toBe(true);
  }
  const put = document.paths['/v1/services/{name}']?.put;
  expect(put?.responses['403']?.description).toContain('`forbidden`');
  expect(put?.responses['422']?.description).toContain('`impossible`');
  expect(put?.responses['200']?.content?.['application/json']?.schema).toEqual({
    $ref: '#/components/schemas/Outcome',
  });
});

test('only public routes and the routes for certificates need no token', () => {
  const open = Object.entries(document.paths).filter(([, path]) =>
    Object.values(path).some(({ security }) => security?.length === 0),
  );
  expect(open.map(([path]) => path).sort()).toEqual([
    '/v1/ca',
    '/v1/children/backups',
    '/v1/children/blobs/{sha256}',
    '/v1/children/images',
    '/v1/children/instances/{id}/objects',
    '/v1/children/instances/{id}/objects/{key}',
    '/v1/children/objects/{key}',
    '/v1/children/pair',
    '/v1/children/telemetry',
    '/v1/enrol',
    '/v1/formation',
    '/v1/formation/found',
    '/v1/formation/problem',
    '/v1/gitsources/{name}/webhook',
    '/v1/health',
    '/v1/install/packages/{sha256}',
    '/v1/install/script',
    '/v1/join',
    '/v1/renew',
    '/v1/renew/confirm',
    '/v1/witness',
  ]);
});

test('a service is described as users write it', () => {
  const service = JSON.stringify(document.components.schemas.ServiceInput);
  const spec = JSON.stringify(document.components.schemas.ServiceSpecInput);
  expect(service).toContain('tendril/v1');
  expect(spec).toContain('an amount of memory such as 64Mi or 1G');
});

test('lists the allowed values, and the errors of removing a node', () => {
  const parameter = (path: string, name: string) =>
    document.paths[path]?.get?.parameters?.find((one) => one.name === name)?.schema;
  expect(parameter('/v1/nodes', 'withinMs')).toEqual({
    type: 'integer',
    minimum: 0,
    maximum: expect.any(Number),
  });
  expect(parameter('/v1/decisions', 'limit')).toEqual({
    type: 'integer',
    minimum: 0,
    maximum: expect.any(Number),
  });
  const spec = JSON.stringify(document.components.schemas.ServiceSpecInput);
  for (const pattern of [DURATION_PATTERN, BYTES_PATTERN, CORES_PATTERN])
    expect(spec).toContain(JSON.stringify(pattern.source));
  for (const kind of ['nodes', 'clusters'])
    expect(document.paths[`/v1/${kind}/{name}`]?.delete?.responses['409']?.description).toContain(
      '`conflict`',
    );
});
