/** The file format of another system, which `apply` converts into a manifest. */
import type * as z from 'zod/mini';

// The members are methods rather than function fields, so that TypeScript lets one array hold
// formats with different file types.
export interface ForeignFormat<File = unknown> {
  /** Whether a YAML document is meant to be in this format, even if it is not valid. */
  matches(document: unknown): boolean;
  readonly schema: z.ZodMiniType<File>;
  /** Returns a manifest, which the caller validates. */
  convert(file: File): unknown;
}
