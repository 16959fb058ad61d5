/** A GitSource: the repository from which the application of the same name is applied. */
import * as z from 'zod/mini';
import { DURATION_PATTERN, parseDurationMs } from '../../../core/base/duration.ts';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { labelsSchema } from '../../../core/model/labels.ts';
import { fullNameSchema, metadataSchema } from '../../../core/model/names.ts';
import { commitSchema } from '../../../core/model/rollouts/commit.ts';
import { quantity } from '../../../core/model/spec/fields.ts';
import { API_VERSION, nameSchema } from '../../../core/model/spec/service.ts';
import { gitLimits } from './limits.ts';

export const GIT_SOURCE_KIND = 'GitSource';

/** No part can begin with a hyphen, name another transport, or contain a password. */
const REPOSITORY_PATTERNS = [
  /^(?:https:\/\/|ssh:\/\/\w[\w.-]*@)(?:\w[\w.-]*|\[[\da-f:]+\])(?::\d{1,5})?\/[\w~][\w.~%+/-]*$/,
  /^\w[\w.-]*@\w[\w.-]*:[\w~/][\w.~+/-]*$/,
];

export function isHttps(repository: string): boolean {
  return repository.startsWith('https://');
}

const fieldSchema = boundedString(gitLimits.gitFieldLength);
const trustSchema = boundedString(gitLimits.gitTrustLength);
const relativePathSchema = fieldSchema.check(
  z.refine(
    (path) => /^[^/-]/.test(path) && !/\p{Cc}/u.test(path) && !path.split('/').includes('..'),
    'expected a relative path without "..", such as deploy/shop',
  ),
);

const specSchema = z.strictObject({
  repository: fieldSchema.check(
    z.refine(
      (url) => REPOSITORY_PATTERNS.some((pattern) => pattern.test(url)),
      'expected https://HOST/PATH, ssh://USER@HOST/PATH or USER@HOST:PATH, without a password',
    ),
  ),
  /** A branch, a tag or the full hash of a commit. `HEAD` is the default branch. */
  ref: z._default(
    fieldSchema.check(z.regex(/^\w[\w.+/-]*$/, 'expected a branch, a tag or the hash of a commit')),
    'HEAD',
  ),
  /** The folder of the application. */
  path: z._default(relativePathSchema, '.'),
  /** What `tendril apply -f` would be given in that folder. By default, the folder itself. */
  files: z._default(z.array(relativePathSchema).check(maxItems(gitLimits.gitListedItems)), []),
  interval: z._default(
    quantity(
      parseDurationMs,
      DURATION_PATTERN,
      'a duration from 1s to 1d',
      gitLimits.gitPollGapMs,
      86_400_000,
    ),
    60_000,
  ),
  /** Each commit is applied with the rights that this User has at the time. */
  user: nameSchema,
  /** A Secret with `repository`, and either `username` and `password`, or `sshKey`. */
  credentials: z.optional(fullNameSchema),
  /** The keys of the SSH server, as `ssh-keyscan` prints them. */
  knownHosts: z.optional(trustSchema),
  /** The certificate of a private authority for HTTPS, as PEM. */
  ca: z.optional(trustSchema),
  /** A Secret whose `webhookToken` authenticates webhooks. */
  webhookSecret: z.optional(fullNameSchema),
  drift: z._default(z.enum(['report', 'revert']), 'report'),
  suspend: z._default(z.boolean(), false),
  /** The flags of `tendril apply` for a Compose project. */
  compose: z.optional(
    z.strictObject({
      perSite: z.optional(z.boolean()),
      labels: z.optional(labelsSchema),
      profiles: z.optional(z.array(fieldSchema).check(maxItems(gitLimits.gitListedItems))),
      seed: z.optional(z.boolean()),
    }),
  ),
});
export type GitSourceSpec = z.output<typeof specSchema>;

export const gitSourceSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal(GIT_SOURCE_KIND),
  metadata: metadataSchema,
  spec: specSchema.check(
    z.refine(({ knownHosts, repository }) => isHttps(repository) || knownHosts !== undefined, {
      path: ['knownHosts'],
      error: "SSH needs the server's keys; add the output of ssh-keyscan HOST",
    }),
    z.refine(({ credentials, repository }) => isHttps(repository) || credentials !== undefined, {
      path: ['credentials'],
      error: 'SSH needs a secret with repository and sshKey',
    }),
  ),
});

export const gitSourceViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  state: z.enum(['pending', 'synced', 'drifted', 'rolled-back', 'failed', 'suspended']),
  /** Why the last sync has failed, or else the same as `drift`. */
  reason: z.string(),
  /** How the application differs from `commit`. Empty if it does not. */
  drift: z.string(),
  /** The last commit that was applied, or that needed no change. */
  commit: z.optional(commitSchema),
  /** The version of the application that has the contents of that commit. */
  version: z.optional(z.int()),
  /** The source stops when this token expires or is revoked. */
  token: z.optional(z.strictObject({ id: z.string(), expiresAtMs: z.nullable(z.number()) })),
  spec: specSchema,
});
export type GitSourceView = z.output<typeof gitSourceViewSchema>;
