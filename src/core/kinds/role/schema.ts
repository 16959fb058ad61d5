/** A Role: a named list of permissions. */

import * as z from 'zod/mini';
import { KIND_PERMISSION_PATTERN, type KindPermission } from '../../access/kind-permissions.ts';
import { PERMISSIONS } from '../../access/permissions.ts';
import { maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { labelsSchema } from '../../model/labels.ts';
import { API_VERSION, nameSchema } from '../../model/spec/service.ts';

const UNKNOWN = `expected a custom kind's permission, such as PriceTag.read, or one of ${PERMISSIONS.join(', ')}`;

const permissionSchema = z.union([
  z.enum(PERMISSIONS),
  // The cast is safe, because the pattern describes the type.
  z.string().check(z.regex(KIND_PERMISSION_PATTERN, UNKNOWN)) as z.ZodMiniType<KindPermission>,
]);

export const roleSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('Role'),
  metadata: z.strictObject({ name: nameSchema, labels: z._default(labelsSchema, {}) }),
  spec: z.strictObject({
    permissions: z.array(permissionSchema).check(z.minLength(1), maxItems(limits.bindingNames)),
  }),
});
export type RoleSpec = z.output<typeof roleSchema>['spec'];

export const roleViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  isBuiltIn: z.boolean(),
  /** The role bindings that refer to this role. */
  usedBy: z.array(z.string()),
  /**
   * Permissions are plain strings here, because a newer orchestrator may have some that the client
   * does not know.
   */
  spec: z.strictObject({ permissions: z.array(z.string()) }),
});
export type RoleView = z.output<typeof roleViewSchema>;
