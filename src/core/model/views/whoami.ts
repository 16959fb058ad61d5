/** What the API tells users about themselves. */
import * as z from 'zod/mini';

export const whoamiSchema = z.strictObject({
  /**
   * The caller's display name: `alice`, `alice of the parent`, or `token k3x9` for a token without
   * a user.
   */
  name: z.string(),
  /** The name of the `User`, if this orchestrator has declared it. */
  user: z.optional(z.string()),
  /** The user's groups from OpenID Connect. */
  groups: z.optional(z.array(z.string())),
  /** The token that authenticated the request. Absent if a parent forwarded the request. */
  token: z.optional(z.strictObject({ id: z.string(), expiresAtMs: z.nullable(z.number()) })),
  roles: z.array(
    z.strictObject({
      role: z.string(),
      /** An empty list means all namespaces. */
      namespaces: z.array(z.string()),
      /** The role applies only in these clusters. If empty, it applies here and in all clusters. */
      clusters: z.array(z.string()),
    }),
  ),
  /** What the user may do at this orchestrator, in at least one namespace. */
  permissions: z.array(z.string()),
  /** The permissions by role binding. Null stands for all namespaces. */
  grants: z.array(
    z.strictObject({
      permissions: z.array(z.string()),
      namespaces: z.nullable(z.array(z.string())),
    }),
  ),
});
export type Whoami = z.output<typeof whoamiSchema>;
