/**
 * Replaces the limits for a run. With the real ones no queue would fill up in a short run, and no
 * snapshot have two pieces.
 */
import { limits } from '../../base/limits/limits.ts';

export type SmallLimits = { readonly [name in keyof typeof limits]?: number };

/**
 * Returns a function that restores the limits. They are global, so no other code may depend on them
 * meanwhile.
 */
export function setLimits(small: SmallLimits): () => void {
  const before = { ...limits };
  Object.assign(limits, small);
  return () => {
    Object.assign(limits, before);
  };
}

export function withLimits<T>(small: SmallLimits, run: () => T): T {
  const putBack = setLimits(small);
  try {
    return run();
  } finally {
    putBack();
  }
}
