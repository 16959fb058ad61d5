/**
 * Decides whether a spec can run on a node with the built-in container backend (ADR 0037).
 *
 *  - placer/engine-features-need-engine: A program that needs a container engine runs only on a
 *    node with one. Like any missing runtime, a missing engine never removes a running version.
 */

import { engineFeaturesOf } from './engine-features.ts';
import type { ServiceSpec } from './spec/service.ts';
import { patchedSpecsOf } from './spec/site-table-schema.ts';
import type { Variant } from './spec/variant-schema.ts';
import { plainSpecsOf } from './spec/variants.ts';

export interface EngineNeed {
  /** Completes "needs Docker or Podman for". */
  readonly purpose: string;
  /** The variants that run without an engine. */
  readonly alternatives: readonly Variant[];
}

/** Returns null if the spec needs no engine, at least at one of its sites. */
export function engineNeedOf(spec: ServiceSpec): EngineNeed | null {
  const programs = plainSpecsOf(spec);
  const features = programs.map(engineFeaturesOf);
  if (features.every(({ length }) => length === 0)) return null;
  // Each site checks the spec again, with its own patch applied.
  if (spec.runtime && patchedSpecsOf(spec).some((one) => engineFeaturesOf(one).length === 0))
    return null;
  const canPush = programs.some(
    (one) => one.runtime === 'container' && !one.imageDigest && !one.directPull,
  );
  const advice = canPush ? ' (send the image with tendril image push, and apply again)' : '';
  const variants = spec.runtime === undefined ? spec.variants : [];
  return {
    purpose: `${[...new Set(features.flat())].join(', ')}${advice}`,
    alternatives: variants.filter((_, at) => features[at]?.length === 0),
  };
}
