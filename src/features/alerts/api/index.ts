/** The route that lists the firing alerts. */
import type { ApiFeature } from '../../../api/feature.ts';
import { list } from '../../../api/schemas.ts';
import { type ActiveAlert, activeAlertSchema } from '../../../core/model/views/active-alert.ts';
import { activeAlertOf, PROBLEM_TYPES, type Problem, scopeOfProblem } from '../core/problems.ts';
import type { StoredAlertSpec } from '../core/schema.ts';

/** `problems` returns the problems of all namespaces. */
export function createAlertApi(problems: () => Iterable<Problem>): ApiFeature {
  return {
    addRoutes(routes) {
      routes.get(
        '/v1/active-alerts',
        {
          schema: {
            operationId: 'listActiveAlerts',
            summary: 'Lists the alerts that are firing, the critical and the newest first',
            description:
              'Alerts for services and tasks need services.read or tasks.read in their namespace, and all others need system.read.',
            tags: ['system'],
            response: { 200: list(activeAlertSchema) },
          },
          config: { permission: 'any' },
        },
        ({ backend }) => ({
          items: [...problems()]
            .filter((one) => backend.may(PROBLEM_TYPES[one.type].permission, scopeOfProblem(one)))
            .map(activeAlertOf)
            .sort(byUrgency),
        }),
      );
    },
    // The webhook gets the alerts of all namespaces, whose reasons can quote a program's output.
    async refuseRequest(user, request) {
      if (request.type !== 'applyResource' || request.kind !== 'Alert') return null;
      if ((request.spec as StoredAlertSpec).metric === 'health')
        for (const { permission } of Object.values(PROBLEM_TYPES)) user.require(permission);
      return null;
    },
  };
}

function byUrgency(a: ActiveAlert, b: ActiveAlert): number {
  const rankOf = ({ severity }: ActiveAlert) => (severity === 'critical' ? 0 : 1);
  return rankOf(a) - rankOf(b) || b.sinceMs - a.sinceMs;
}
