/** Combines an application with the current state of its services. */

import type { ServiceView } from '../../../../src/core/model/views/views.ts';
import { phaseOfApplication } from '../../../../src/services/applications/core/application-phase.ts';
import type { ApplicationView } from '../../../../src/services/applications/core/view-schema.ts';

export interface LiveApplication extends ApplicationView {
  readonly services: ServiceView[];
}

export function withLiveServices(
  application: ApplicationView,
  all: readonly ServiceView[],
): LiveApplication {
  const services = all.filter((one) => one.application === application.name);
  const { phase, reason } = phaseOfApplication(services);
  // A reason that came from a service or a site is stale, unlike one about the application itself.
  const isStale =
    application.phase === 'DEGRADED' || application.services.some((one) => one.reason);
  const ownReason = isStale ? '' : application.reason;
  return { ...application, phase, reason: reason || ownReason, services };
}

/** How many services have all of their instances or have completed, such as `6 of 7`. */
export function describeReadyServices({ services }: LiveApplication): string {
  const kept = services.filter(({ phase, wanted }) => phase !== 'STOPPING' || wanted > 0);
  const ready = kept.filter(
    ({ phase, running, wanted }) => phase === 'COMPLETED' || (running > 0 && running >= wanted),
  );
  return `${ready.length} of ${kept.length}`;
}
