/**
 * Whether the failed update of a service is not a problem of its own, because its application
 * reports the rollback, or no longer has the service.
 */
import type { ApplicationView } from '../../../../src/services/applications/core/view-schema.ts';
export function isCoveredByApplication(
  service: string,
  applications: readonly Pick<ApplicationView, 'failedUpdate' | 'versions'>[],
): boolean {
  return applications.some(({ failedUpdate, versions }) => {
    const last = versions.findLast(({ generations }) => Object.hasOwn(generations, service));
    return last !== undefined && (failedUpdate !== null || last !== versions.at(-1));
  });
}
