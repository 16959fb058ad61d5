/** Applies several resources, or none if one of them is refused. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { FastifyRequest } from 'fastify';
import * as z from 'zod/mini';
import { kindOf, ResourceFile } from '../../changes/api/resource-file.ts';
import { DEFAULT_NAMESPACE } from '../../core/base/namespaces.ts';
import { DEFINITION_KIND } from '../../core/kinds/custom/schema.ts';
import type { Resource } from '../../core/kinds/kind.ts';
import { isCustomKind, kindNamed, kindsWith } from '../../core/kinds/registry.ts';
import { resolveNames } from '../../core/kinds/resolve-names.ts';
import { inApplyOrder } from '../../core/kinds/service/apply-order.ts';
import { serviceKind } from '../../core/kinds/service/kind.ts';
import { CodedError, type ErrorDetail } from '../../core/model/errors.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { formatPath, validate } from '../../core/model/validation.ts';
import type { UserBackend } from '../access/user-backend.ts';
import { acceptFiles } from '../apply-body.ts';
import { type Api, idempotencyKey } from '../context.ts';
import {
  type ApplyResponse,
  applyBodySchema,
  applyQuerySchema,
  applyResponseSchema,
} from '../schemas.ts';

export function applyRoutes(api: Api): void {
  void api.register((scope: Api, _options, done) => {
    acceptFiles(scope);
    applyRoute(scope);
    done();
  });
}

function applyRoute(api: Api): void {
  api.post(
    '/v1/apply',
    {
      schema: {
        operationId: 'apply',
        summary: 'Creates or updates multiple resources',
        description:
          'If any resource is invalid or refused, none are applied. The details name the field, for example `resources[2].spec.replicas`. ' +
          'The body may also be one manifest or a deployment file of edgeIO or c12s, in JSON or in YAML. ' +
          'With dryRun=true nothing is applied. The response then contains each resource before and after the change, and the preview. ' +
          'A change that would stop a site, leave data behind or end backups is refused until the header Tendril-Accept names each field of that refusal, separated by commas.',
        tags: ['services'],
        querystring: applyQuerySchema,
        body: applyBodySchema,
        response: { 200: applyResponseSchema },
      },
      config: {
        permission: 'any',
        errors: ['invalid_manifest', 'unknown_kind', 'needs_consent', 'changed_since_preview'],
      },
    },
    (request) =>
      applyManifests(request, request.body.resources, {
        ...request.query,
        key: idempotencyKey(request),
      }),
  );
}

interface ApplyTerms extends z.output<typeof applyQuerySchema> {
  readonly key: string | undefined;
  /** Set if the user has sent only some keys of the resource. */
  readonly isWritten?: (key: string) => boolean;
}

/** Parses and checks the manifests, and previews or applies them as one change. */
export async function applyManifests(
  { backend, trace }: FastifyRequest,
  inputs: readonly unknown[],
  { basis, dryRun, isWritten, key }: ApplyTerms,
): Promise<ApplyResponse> {
  const written = readResources(backend, inputs);
  const resources = await admit(backend, written);
  await nextTurn(); // completing and applying a project for many sites each take a while
  const file = new ResourceFile(backend, inOrder(resources), written, isWritten);
  const response = dryRun ? await file.preview() : await file.apply(basis, key);
  // The status is 200 even if a resource is refused, so the trace needs the error code.
  const code = response.items.find(({ error }) => error)?.error?.code;
  if (trace && code) trace.error = code;
  const byName = new Map(response.items.map((one) => [`${one.kind}/${one.name}`, one]));
  const items = resources.flatMap((one) => byName.get(`${one.kind}/${one.metadata.name}`) ?? []);
  return { ...response, items };
}

/** Parses and completes the manifests. Throws unless the user may apply all of them. */
export function admitResources(backend: UserBackend, inputs: readonly unknown[]) {
  return admit(backend, readResources(backend, inputs));
}

async function admit(backend: UserBackend, written: readonly Resource[]): Promise<Resource[]> {
  const resources = await Promise.all(written.map((one) => backend.expand(one, written)));
  for (const resource of resources) {
    const { metadata, spec } = resource;
    backend.checkRequest(kindOf(resource).applyRequest({ ...metadata, spec }));
  }
  return resources;
}

/**
 * Splits the resources into groups that are applied together, ordered so that dependencies come
 * first.
 */
export function inOrder(resources: readonly Resource[]): readonly (readonly Resource[])[] {
  return kindsWith(resources.map(({ kind }) => kind)).flatMap((kind) => {
    const ofKind = resources.filter((resource) => resource.kind === kind.kind);
    if (kind.applyAllRequest && ofKind.length > 0) return [ofKind];
    const inOrder = kind === serviceKind ? inApplyOrder(ofKind as Resource<ServiceSpec>[]) : ofKind;
    return inOrder.map((resource) => [resource]);
  });
}

const headerSchema = z.object({ kind: z.string() });
const definitionHeaderSchema = z.object({
  kind: z.literal(DEFINITION_KIND),
  metadata: z.object({ name: z.string() }),
});

/**
 * Parses and validates the resources. Throws `invalid_manifest` or `unknown_kind` with the errors
 * of all of them.
 */
function readResources(backend: UserBackend, inputs: readonly unknown[]): Resource[] {
  const resources: Resource[] = [];
  const details: ErrorDetail[] = [];
  let onlyUnknownKinds = true;
  const indexOfName = new Map<string, number>();
  const customKinds = new Set([
    ...backend.customKinds().map(({ name }) => name),
    ...inputs.map((input) => z.safeParse(definitionHeaderSchema, input).data?.metadata.name),
  ]);
  for (const [index, input] of inputs.entries()) {
    const header = z.safeParse(headerSchema, input);
    const kind = header.success ? kindNamed(header.data.kind) : serviceKind;
    if (!kind || (isCustomKind(kind.kind) && !customKinds.has(kind.kind))) {
      details.push({
        field: `resources[${index}].kind`,
        message: `unknown kind ${header.data?.kind.slice(0, 64)}`,
      });
      continue;
    }
    const parsed = validate(kind.schema, input);
    const resource = parsed.ok ? resolveNames(parsed.value, DEFAULT_NAMESPACE) : parsed;
    if (!resource.ok) {
      onlyUnknownKinds = false;
      for (const { path, message } of resource.error)
        details.push({ field: formatPath(['resources', index, ...path]), message });
      continue;
    }
    const { name } = resource.value.metadata;
    const first = indexOfName.get(`${kind.kind}/${name}`);
    if (first !== undefined) {
      onlyUnknownKinds = false;
      details.push({
        field: `resources[${index}].metadata.name`,
        message: `resources[${first}] already has the name ${name}`,
      });
    }
    indexOfName.set(`${kind.kind}/${name}`, index);
    resources.push(resource.value);
  }
  if (details.length > 0)
    throw new CodedError(onlyUnknownKinds ? 'unknown_kind' : 'invalid_manifest', '', details);
  return resources;
}
