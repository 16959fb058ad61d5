/** What a child adds to a download to receive a delta instead of the plain bytes (ADR 0034). */
export interface DeltaRequest {
  /** The hashes of similar blobs that the child has, the best first. */
  readonly bases: readonly string[];
  /** The checksum of an interrupted patch, and how many of its bytes the child has. */
  readonly patch?: string | undefined;
  readonly patchFrom?: number | undefined;
  /** An earlier attempt gave wrong bytes, so the parent should verify its own copies. */
  readonly verify?: boolean | undefined;
}
