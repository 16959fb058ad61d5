/** Which variant of a service a node runs. Placement and the agent use the same function. */
import type { Variant } from '../model/spec/variant-schema.ts';
import { canonicalArchitecture } from './architecture.ts';

export interface NodePlatform {
  readonly architecture: string;
  readonly runtimes: readonly string[];
}

/** The first variant that the node can run. */
export function chooseVariant(
  variants: readonly Variant[],
  node: NodePlatform,
): Variant | undefined {
  return variants.find(
    ({ architecture = node.architecture, runtime }) =>
      node.runtimes.includes(runtime) &&
      canonicalArchitecture(architecture) === canonicalArchitecture(node.architecture),
  );
}
