/** Applies several resources, or none if one of them is not valid. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import * as z from 'zod/mini';
import { scopeOfName } from '../../core/access/scopes.ts';
import { must } from '../../core/base/assert.ts';
import { isEqual } from '../../core/base/equal.ts';
import { DEFAULT_NAMESPACE, namespaceOf } from '../../core/base/namespaces.ts';
import type { Declaration, Resource, ResourceKind } from '../../core/kinds/kind.ts';
import { CONTENT_KINDS, withRelativeNames } from '../../core/kinds/references.ts';
import { KINDS, kindNamed } from '../../core/kinds/registry.ts';
import { resolveNames } from '../../core/kinds/resolve-names.ts';
import { inApplyOrder } from '../../core/kinds/service/apply-order.ts';
import { serviceKind } from '../../core/kinds/service/kind.ts';
import { CodedError, type ErrorDetail } from '../../core/model/errors.ts';
import type { ClientRequest, ResourceRequest } from '../../core/model/requests.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { formatPath, validate } from '../../core/model/validation.ts';
import type { UserBackend } from '../access/user-backend.ts';
import { acceptFiles } from '../apply-body.ts';
import { type Api, idempotencyKey } from '../context.ts';
import { errorBody, refusalError } from '../errors.ts';
import {
  type ApplyResult,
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
          'If any resource is invalid, none are applied. The details name the field, for example `resources[2].spec.replicas`. ' +
          'The body may also be one manifest or a deployment file of edgeIO or c12s, in JSON or in YAML. ' +
          'With dryRun=true nothing is applied. The response then contains each resource before and after the change.',
        tags: ['services'],
        querystring: applyQuerySchema,
        body: applyBodySchema,
        response: { 200: applyResponseSchema },
      },
      config: { permission: 'any', errors: ['invalid_manifest', 'unknown_kind'] },
    },
    async (request) => {
      const { backend } = request;
      const resources = await admitResources(backend, request.body.resources);
      await nextTurn(); // completing and applying a project for many sites each take a while
      const respond = (results: ApplyResult[]) => {
        // The status is 200 even if a resource is refused, so the trace needs the error code.
        const code = results.find(({ error }) => error)?.error?.code;
        if (request.trace && code) request.trace.error = code;
        return { items: results };
      };
      if (request.query.dryRun) {
        const contents = contentsAmong(backend, resources);
        const results: ApplyResult[] = [];
        for (const resource of resources) {
          results.push(difference(backend, resource, contents));
          await nextTurn(); // a large request must not delay heartbeats
        }
        return respond(results);
      }
      const key = idempotencyKey(request);
      const items = new Map<Resource, ApplyResult>();
      for (const group of inOrder(resources)) {
        const [first] = group;
        const ownKey = key && first && `${key}/${resources.indexOf(first)}`;
        const results =
          group.length > 1
            ? resultsOf(group, await backend.submit(requestFor(backend, group), ownKey))
            : [await apply(backend, must(first, 'a resource'), ownKey)];
        for (const [index, result] of results.entries())
          items.set(must(group[index], 'a resource'), result);
        // A refusal does not wait for the log, so a request full of them would never yield.
        if (results.some(({ error }) => error)) await nextTurn();
      }
      await backend.finishApply(resources);
      return respond(resources.flatMap((resource) => items.get(resource) ?? []));
    },
  );
}

/** Parses and completes the manifests. Throws unless the user may apply all of them. */
export async function admitResources(
  backend: UserBackend,
  inputs: readonly unknown[],
): Promise<Resource[]> {
  const written = readResources(inputs);
  const resources = await Promise.all(written.map((one) => backend.expand(one, written)));
  for (const resource of resources) {
    const { metadata, spec } = resource;
    backend.checkRequest(ofResource(resource).applyRequest({ ...metadata, spec }));
  }
  return resources;
}

/**
 * Splits the resources into groups that are applied together, ordered so that dependencies come
 * first.
 */
export function inOrder(resources: readonly Resource[]): readonly (readonly Resource[])[] {
  return KINDS.flatMap((kind) => {
    const ofKind = resources.filter((resource) => resource.kind === kind.kind);
    if (kind.applyAllRequest && ofKind.length > 0) return [ofKind];
    const inOrder = kind === serviceKind ? inApplyOrder(ofKind as Resource<ServiceSpec>[]) : ofKind;
    return inOrder.map((resource) => [resource]);
  });
}

const headerSchema = z.object({ kind: z.string() });

/**
 * Parses and validates the resources. Throws `invalid_manifest` or `unknown_kind` with the errors
 * of all of them.
 */
function readResources(inputs: readonly unknown[]): Resource[] {
  const resources: Resource[] = [];
  const details: ErrorDetail[] = [];
  let onlyUnknownKinds = true;
  const indexOfName = new Map<string, number>();
  for (const [index, input] of inputs.entries()) {
    const header = z.safeParse(headerSchema, input);
    const kind = header.success ? kindNamed(header.data.kind) : serviceKind;
    if (!kind) {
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

async function apply(
  backend: UserBackend,
  resource: Resource,
  key: string | undefined,
): Promise<ApplyResult> {
  const kind = ofResource(resource);
  const { metadata, spec } = resource;
  const result = { kind: kind.kind, name: metadata.name };
  const declaration = backend.seal(kind, { ...metadata, spec });
  const warning = warningOf(backend, resource, declaration);
  const members = compareMembers(backend, kind, declaration);
  const outcome = await backend.submit(kind.applyRequest(declaration), key);
  if (!outcome.ok)
    return { ...result, effect: 'refused', error: errorBody(refusalError(outcome.error)).error };
  const { application, effect } = outcome.value;
  return {
    ...result,
    effect: effect === 'deleted' ? 'unchanged' : effect,
    application,
    members,
    warning,
  };
}

/** Returns undefined unless the resource has members, and the user may read it. */
function compareMembers(backend: UserBackend, kind: ResourceKind, declaration: Declaration) {
  const { name } = declaration;
  if (!kind.compareMembers || !backend.may(kind.permissions.read, scopeOfName(name)))
    return undefined;
  return kind.compareMembers(
    backend.resource(kind, name)?.spec,
    backend.preview(kind, declaration),
  );
}

/** The request for one group of `inOrder`. */
export function requestFor(backend: UserBackend, resources: readonly Resource[]): ClientRequest {
  const shared = ofResource(must(resources[0], 'a resource'));
  const declarations = resources.map(({ metadata, spec }) =>
    backend.seal(shared, { ...metadata, spec }),
  );
  if (declarations.length === 1) return shared.applyRequest(must(declarations[0], 'a resource'));
  return must(shared.applyAllRequest?.(declarations), 'a request for the group');
}

export function resultsOf(
  resources: readonly Resource[],
  outcome: Awaited<ReturnType<UserBackend['submit']>>,
): ApplyResult[] {
  return resources.map(({ kind, metadata: { name }, spec, warning: own }, index) => {
    if (!outcome.ok)
      return {
        kind,
        name,
        effect: 'refused',
        error: errorBody(refusalError(outcome.error)).error,
      };
    // The conversion of a per-site project leaves its warning in the spec.
    const converted = kind === 'Application' ? (spec as { warning?: string }).warning : undefined;
    const warning = [own, converted].filter(Boolean).join('; ') || undefined;
    const effect = outcome.value.effects?.[index] ?? outcome.value.effect;
    return { kind, name, effect: effect === 'deleted' ? 'unchanged' : effect, warning };
  });
}

/** The requests for the resources that an application can use, and that are applied before it. */
function contentsAmong(backend: UserBackend, resources: readonly Resource[]): ResourceRequest[] {
  return resources
    .filter(({ kind }) => CONTENT_KINDS.includes(kind))
    .map((resource) => requestFor(backend, [resource]))
    .filter((request) => request.type === 'applyResource')
    .filter((request) => backend.precheck(request)?.ok !== false);
}

function difference(
  backend: UserBackend,
  resource: Resource,
  contents: readonly ResourceRequest[],
): ApplyResult {
  const kind = ofResource(resource);
  const { metadata, spec } = resource;
  const result = { kind: kind.kind, name: metadata.name };
  const declaration = backend.seal(kind, { ...metadata, spec });
  const request = kind.applyRequest(declaration);
  const answer = backend.precheck(request, request.type === 'applyApplication' ? contents : []);
  if (answer && !answer.ok)
    return { ...result, effect: 'refused', error: errorBody(refusalError(answer.error)).error };
  const view = backend.resource(kind, metadata.name);
  // A deleted service stays visible until its last instance has stopped, and a site that has joined
  // is visible before it is declared.
  const isAbsent =
    view === null ||
    ('isDeleted' in view && view.isDeleted === true) ||
    ('isDeclared' in view && view.isDeclared === false);
  const { replaced, restored, rewritten, signalled } = backend.impactOf(
    kind,
    declaration,
    contents,
  );
  const merge = (own: unknown, more?: object) => (more ? Object.assign({}, own, more) : own);
  const before = isAbsent
    ? null
    : { labels: view.labels, spec: merge(view.spec, restored?.before) };
  const shown = backend.preview(kind, declaration);
  const after = {
    labels: metadata.labels,
    spec: merge(withRelativeNames(kind.kind, shown, namespaceOf(metadata.name)), restored?.after),
  };
  const effect = before === null ? 'created' : isEqual(before, after) ? 'unchanged' : 'changed';
  return {
    ...result,
    effect,
    before,
    after,
    members: kind.compareMembers?.(before?.spec, shown),
    replaces: [...replaced],
    rewrites: [...rewritten],
    signals: [...signalled],
    warning: warningOf(backend, resource, declaration),
  };
}

function ofResource({ kind }: Resource): ResourceKind {
  return must(kindNamed(kind), `kind ${kind}`);
}

function warningOf(backend: UserBackend, resource: Resource, declaration: Declaration) {
  const warnings = [resource.warning, backend.warningFor(ofResource(resource), declaration)];
  return warnings.filter(Boolean).join('; ') || undefined;
}
