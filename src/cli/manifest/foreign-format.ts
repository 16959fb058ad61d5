/** The file format of another system, which `apply` converts into a manifest. */
import type * as z from 'zod/mini';

// Methods, not fields, so that a list can hold formats with different files.
export interface ForeignFormat<File = unknown> {
  /** Whether a YAML document is meant to be in this format, even if it is not valid. */
  matches(document: unknown): boolean;
  readonly schema: z.ZodMiniType<File>;
  /** Returns a manifest, which the caller validates. */
  convert(file: File): unknown;
}
