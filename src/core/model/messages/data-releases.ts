/** What the data of an application records about its migrations, wherever it is stored. */
import * as z from 'zod/mini';
import { maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { fullNameSchema } from '../names.ts';

export const dataReleaseSchema = z.strictObject({
  /** The migration. */
  service: fullNameSchema,
  /** The newest release in which it has run on the data, successfully or not. */
  release: z.int().check(z.minimum(0)),
  /** The hash of its program in that release. */
  program: z.int(),
  /** The hashes of its programs that have completed on the data, oldest first. */
  completed: z.array(z.int()).check(maxItems(limits.completedMigrations)),
});
export type DataRelease = z.output<typeof dataReleaseSchema>;

export const dataReleasesSchema = z.array(dataReleaseSchema).check(maxItems(limits.dataReleases));
