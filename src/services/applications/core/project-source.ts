/** What an orchestrator needs to convert a Compose project for each site (ADR 0023). */
import * as z from 'zod/mini';
import { NAME_HINT, NAME_PATTERN } from '../../../core/base/ids.ts';
import { labelsSchema } from '../../../core/model/labels.ts';
import { ownerIdSchema } from '../../../core/model/spec/fields.ts';
import { applicationLimits } from './limits.ts';
import { projectAdditionsSchema } from './project-additions.ts';

const pathFactsSchema = z.discriminatedUnion('type', [
  z.strictObject({
    type: z.literal('file'),
    mode: z.int().check(z.minimum(0)),
    bytes: z.int().check(z.minimum(0)),
    uid: z.optional(ownerIdSchema),
    gid: z.optional(ownerIdSchema),
  }),
  z.strictObject({ type: z.literal('folder'), isEmpty: z.boolean() }),
  z.strictObject({ type: z.literal('link'), target: z.string() }),
  z.strictObject({ type: z.literal('other') }),
]);

const textFileSchema = z.strictObject({ path: z.string(), text: z.string() });

const HIDDEN_SOURCE =
  'is never shown, because it may contain passwords; apply the Compose files instead';

export const projectSourceSchema = z
  .strictObject(
    {
      /**
       * The rules by which the project is converted, 1 by default. They stay the same until the
       * next `apply`, because a site that is converted later must match the others.
       */
      revision: z.optional(z.literal(2)),
      /** The name of the project, before it is converted to the name of the application. */
      project: z.string(),
      /** The Compose files, in order. */
      files: z.array(textFileSchema).check(z.minLength(1)),
      /** The files of `COMPOSE_ENV_FILES`, which replace `.env`. */
      envFiles: z.optional(z.array(textFileSchema)),
      /** A `.env` whose `COMPOSE_FILE` leads to the project's folder from another one. */
      outerEnvFile: z.optional(textFileSchema),
      /** The `COMPOSE_*` variables that have chosen the files, which no site may change. */
      fileSettings: z.optional(z.record(z.string(), z.string())),
      /** The paths of the project that the files refer to. `facts` is null for a missing one. */
      tree: z.optional(
        z.array(
          z.strictObject({
            path: z.string(),
            facts: z.nullable(pathFactsSchema),
            text: z.optional(z.string()),
          }),
        ),
      ),
      /** The variables of the user's shell that the files refer to. */
      shell: z.optional(z.record(z.string(), z.string())),
      profiles: z.optional(z.array(z.string())),
      /** Only declared Sites with these labels run the project. Without labels, all sites do. */
      labels: z._default(labelsSchema, {}),
      /** A Secret in the application's namespace, whose keys are variables too. */
      secret: z.optional(z.string().check(z.regex(NAME_PATTERN, `expected ${NAME_HINT}`))),
      /** What the command line adds to the services of every site. */
      additions: z.optional(projectAdditionsSchema),
    },
    { error: ({ input }) => (input === null ? HIDDEN_SOURCE : undefined) },
  )
  .check(
    z.refine(
      (source) => JSON.stringify(source).length <= applicationLimits.projectSourceLength,
      `a per-site project has at most ${applicationLimits.projectSourceLength} characters in its Compose files, env files and small mounted files; mount their folder with :ro instead`,
    ),
  );
export type ProjectSource = z.output<typeof projectSourceSchema>;
