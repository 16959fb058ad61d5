/**
 * Lists the values and secrets of all sites, and changes single keys of a resource.
 *
 *  - changes/other-keys-survive: A change of keys is committed only on top of the revision that it
 *    has read, so it never undoes a concurrent change.
 */
import type { FastifyRequest } from 'fastify';
import * as z from 'zod/mini';
import { withKeys } from '../../changes/core/keys.ts';
import { type KeyPatch, keyPatchSchema } from '../../changes/core/schema.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { ResourceKind } from '../../core/kinds/kind.ts';
import { KINDS } from '../../core/kinds/registry.ts';
import { CodedError } from '../../core/model/errors.ts';
import { sitePathSchema } from '../../core/model/sites/site-path.ts';
import { siteKind } from '../../services/sites/core/kind.ts';
import { siteSettingsSchema } from '../../services/values/core/schema.ts';
import { type Api, idempotencyKey } from '../context.ts';
import { refusalError } from '../errors.ts';
import {
  type ApplyResponse,
  applyQuerySchema,
  applyResponseSchema,
  nameParamsSchema,
} from '../schemas.ts';
import { applyManifests } from './apply.ts';
import { paramsOf } from './resources.ts';

export function settingRoutes(api: Api): void {
  api.get(
    '/v1/site-settings',
    {
      schema: {
        operationId: 'listSiteSettings',
        summary: 'Lists the values and secrets of sites, each with its source and its sites',
        tags: ['sites'],
        querystring: z.strictObject({ site: z.optional(sitePathSchema) }),
        response: { 200: siteSettingsSchema },
      },
      config: { permission: 'nodes.read' },
    },
    ({ backend, query: { site } }) =>
      backend.siteSettings(site ? [site] : backend.resources(siteKind).map(({ name }) => name)),
  );

  for (const kind of KINDS.filter(({ keysField }) => keysField))
    api.post(
      `/v1/${kind.plural}/:name/keys`,
      {
        schema: {
          operationId: `change${kind.kind}Keys`,
          summary: `Sets or removes single keys of a ${kind.singular}`,
          description:
            `Changes keys of spec.${kind.keysField}, and keeps the rest of the resource, including concurrent changes. ` +
            'The checks, the query and the response are those of POST /v1/apply.',
          tags: [kind.plural],
          params: paramsOf(kind, nameParamsSchema),
          querystring: applyQuerySchema,
          body: keyPatchSchema,
          response: { 200: applyResponseSchema },
        },
        config: {
          permission: kind.permissions.write,
          errors: ['not_found', 'conflict', 'needs_consent', 'changed_since_preview'],
        },
      },
      (request) =>
        changeKeys(request, { kind, ...request.params, ...request.query }, request.body).catch(
          (error: unknown) => Promise.reject(withoutManifest(error)),
        ),
    );
}

interface KeyTerms extends z.output<typeof applyQuerySchema> {
  readonly kind: ResourceKind;
  readonly name: string;
}

async function changeKeys(
  request: FastifyRequest,
  { basis: previewed, dryRun, kind, name }: KeyTerms,
  change: KeyPatch,
): Promise<ApplyResponse> {
  const sentKey = idempotencyKey(request);
  for (let attempt = 1; ; attempt++) {
    const current = request.backend.unseal(kind, name);
    const edited = withKeys(kind, current, change);
    if (!edited.ok) throw refusalError(edited.error);
    const { warning, ...manifest } = edited.value;
    // The log remembers a refusal under its key, so each attempt needs its own.
    const terms = {
      dryRun,
      basis: previewed ?? current.basis,
      key: sentKey && `${sentKey}#${attempt}`,
      isWritten: (key: string) => Object.hasOwn(change.keys, key),
    };
    try {
      const response = await applyManifests(request, [manifest], terms);
      const items = response.items.map((one) => ({
        ...one,
        warning: [warning, one.warning].filter(Boolean).join('; ') || undefined,
      }));
      return { ...response, items };
    } catch (error) {
      const isOvertaken = error instanceof CodedError && error.code === 'changed_since_preview';
      if (!isOvertaken || previewed !== undefined || attempt === limits.keyChangeAttempts)
        throw error;
    }
  }
}

/** The sender wrote no manifest, so a validation error must not point into a list of them. */
function withoutManifest(error: unknown): unknown {
  if (!(error instanceof CodedError) || error.code !== 'invalid_manifest') return error;
  const details = error.details.map(({ field, message }) => ({
    field: field.replace('resources[0].', ''),
    message,
  }));
  return new CodedError('invalid_request', '', details);
}
