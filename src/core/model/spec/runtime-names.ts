/** This file uses no schemas, so that the dashboard can import it. */
import type { SummaryGroup } from '../messages/summary.ts';
import type { ServiceSpec } from './service.ts';

/** The runtimes of a spec for display, such as `process` or `container,vm`. */
export function runtimesOf(spec: ServiceSpec): string {
  return spec.runtime ?? [...new Set(spec.variants.map(({ runtime }) => runtime))].join();
}

/** The container backend of a group of nodes. Undefined if they have none, or may differ. */
export function containerBackendOf({ lacksEngine, runtimes }: SummaryGroup): string | undefined {
  if (lacksEngine) return 'builtin';
  return runtimes.includes('container') && !runtimes.includes('*') ? 'engine' : undefined;
}
