/** This file uses no schemas, so that the dashboard can import it. */
import type { ServiceSpec } from './service.ts';

/** The runtimes of a spec for display, such as `process` or `container,vm`. */
export function runtimesOf(spec: ServiceSpec): string {
  return spec.runtime ?? [...new Set(spec.variants.map(({ runtime }) => runtime))].join();
}
