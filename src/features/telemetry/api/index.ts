/** The routes for traces and for the export. */
import type { ApiFeature } from '../../../api/feature.ts';
import type { Span } from '../core/records.ts';
import { EXPORTER } from '../core/schema.ts';
import { type ExportAccess, exportRoutes } from './exports.ts';
import { traceRoutes } from './traces.ts';

export interface TelemetryApiComponents extends ExportAccess, Pick<ApiFeature, 'requestEnded'> {
  /** The spans of all users. */
  readonly spans: () => readonly Span[];
}

export function createTelemetryApi(components: TelemetryApiComponents): ApiFeature {
  return {
    addRoutes(routes, context) {
      traceRoutes(routes, context, components.spans);
      exportRoutes(routes, context, components);
    },
    requestEnded: (request, status) => components.requestEnded?.(request, status),
    // The collector gets the traces, events and output of all namespaces.
    async refuseRequest(user, request) {
      if (request.type === 'applyResource' && request.kind === EXPORTER)
        for (const permission of ['audit.read', 'logs.read'] as const) user.require(permission);
      return null;
    },
  };
}
