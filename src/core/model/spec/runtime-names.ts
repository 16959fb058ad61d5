/** Without schemas, so that the dashboard can import it. */
import type { ServiceSpec } from './service.ts';

/** For a person to read: `process`, or `container,vm`. */
export function runtimesOf(spec: ServiceSpec): string {
  return spec.runtime ?? [...new Set(spec.variants.map(({ runtime }) => runtime))].join();
}
