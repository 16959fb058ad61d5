/** The file format of another system, which the CLI and the API convert into manifests. */
import type * as z from 'zod/mini';

// The members are methods rather than function fields, so that TypeScript lets one array hold
// formats with different file types.
export interface ForeignFormat<File = unknown> {
  /** Whether a YAML document is meant to be in this format, even if it is not valid. */
  matches(document: unknown): boolean;
  readonly schema: z.ZodMiniType<File>;
  /** Returns manifests, which the caller validates. */
  convert(file: File): readonly unknown[];
}
