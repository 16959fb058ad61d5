/** A RoleBinding: gives a role to users and groups, in namespaces, in clusters or everywhere. */
import * as z from 'zod/mini';
import { isName } from '../../base/ids.ts';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { labelsSchema } from '../../model/labels.ts';
import { parseEmail } from '../../model/oidc.ts';
import { API_VERSION, nameSchema } from '../../model/spec/service.ts';

const text = boundedString(limits.bindingNameLength).check(z.minLength(1));
const groupSchema = text.check(z.regex(/^\P{Cc}*$/u, 'must not contain control characters'));
const userSchema = text.check(
  z.refine(
    (user) => isName(user) || parseEmail(user) !== undefined,
    'expected the name of a user, or an email address',
  ),
);
const clusterPathSchema = text.check(
  z.refine((path) => path.split('/').every(isName), 'expected a site, such as region/munich'),
);

function listOf(item: z.ZodMiniString<string>) {
  return z._default(z.array(item).check(maxItems(limits.bindingNames)), []);
}

const roleBindingSpecSchema = z.strictObject({
  role: nameSchema,
  /** The names of Users, and the verified email addresses of OpenID Connect users. */
  users: listOf(userSchema),
  /** OpenID Connect groups. */
  groups: listOf(groupSchema),
  /** If empty, the role applies to all namespaces and to the system. */
  namespaces: listOf(nameSchema),
  /**
   * The role applies in these clusters and below them. If empty, it applies here and in all
   * clusters.
   */
  clusters: listOf(clusterPathSchema),
});
const writtenSpecSchema = z.extend(roleBindingSpecSchema, {
  /** Sites or regions. Parsing moves them to `clusters`. */
  sites: z.optional(z.array(clusterPathSchema).check(maxItems(limits.bindingNames))),
});
export type RoleBindingSpec = z.output<typeof roleBindingSpecSchema>;

export const roleBindingSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('RoleBinding'),
  metadata: z.strictObject({ name: nameSchema, labels: z._default(labelsSchema, {}) }),
  spec: writtenSpecSchema.check(
    z.refine(({ groups, users }) => users.length + groups.length > 0, 'expected users or groups'),
    z.refine(
      ({ clusters, sites }) => sites === undefined || clusters.length === 0,
      'sites and clusters mean the same; use only sites',
    ),
    z.overwrite<z.output<typeof writtenSpecSchema>>(({ sites, ...rest }) =>
      sites === undefined ? rest : { ...rest, clusters: sites },
    ),
  ),
});

export const roleBindingViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  spec: roleBindingSpecSchema,
});
export type RoleBindingView = z.output<typeof roleBindingViewSchema>;
