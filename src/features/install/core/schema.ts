/** The packages that an orchestrator offers to new machines. */
import * as z from 'zod/mini';
import { VERSION_PATTERN } from '../../../core/base/versions.ts';
import { fileBlobSchema, hashSchema } from '../../../core/model/spec/artifact.ts';

export const platformSchema = z.enum(['linux-arm64', 'linux-x64']);

export const installPackageSchema = z.extend(fileBlobSchema, {
  platform: platformSchema,
  version: z.string().check(z.regex(VERSION_PATTERN)),
});
export type InstallPackage = z.output<typeof installPackageSchema>;

export const installerSchema = z.strictObject({
  packages: z.array(installPackageSchema),
  scriptSha256: hashSchema,
  /** The advertised URLs of the replicas. */
  urls: z.array(z.string()),
});
export type InstallerView = z.output<typeof installerSchema>;
