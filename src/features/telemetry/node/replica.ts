/** Telemetry on a replica: records spans, and loads the export when an Exporter applies here. */
import { join } from 'node:path';
import { CodedError } from '../../../core/model/errors.ts';
import { isMember } from '../../../core/model/messages/membership.ts';
import { logDefect } from '../../../drivers/log-defect.ts';
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { createTelemetryApi } from '../api/index.ts';
import { activeExportOf } from '../core/exports.ts';
import { type EventRecord, headlineOf } from '../core/records.ts';
import { deferred } from '../core/schema.ts';
import { deleteBuffers } from './delete-buffers.ts';
import type { ExportService } from './export-service.ts';
import { SpanRecorder } from './span-recorder.ts';

export const telemetryOnReplica: ReplicaFeature = {
  create(components, { directory, profile: { name: replica } }) {
    const { clock, core, driver, events, logger } = components;
    let service: Promise<ExportService> | undefined;
    const buffers = join(directory, 'telemetry');
    let swept: Promise<void> | undefined;
    // While the log is replayed, an Exporter's past would discard the buffers of its present.
    let isRunning = false;
    const withService = (use: (loaded: ExportService) => void) => {
      if (!isRunning || (service === undefined && activeExportOf(core.state) === null)) return;
      service ??= Promise.all([import('./export-service.ts'), swept]).then(
        ([{ ExportService }]) => new ExportService(components, buffers),
      );
      service
        .then((loaded) => {
          loaded.update();
          use(loaded);
        })
        .catch((error: unknown) => logDefect(logger, error, 'exporting telemetry'));
    };
    const update = () => {
      withService(() => undefined);
      // The Exporter may have been deleted while this replica was down, or just before a crash.
      if (isRunning && service === undefined && core.isInformed) swept ??= deleteBuffers(buffers);
    };
    const spans = new SpanRecorder(
      { clock, onSpan: (span) => withService((loaded) => loaded.add('traces', span)) },
      { directory, replica },
    );
    driver.watch({
      changed: () => undefined,
      hopped: (hop) => spans.hopped(hop),
      happened(event, { isEcho, trace }) {
        if (isEcho) return;
        const { atMs, level, message, subject } = event;
        const span = trace && spans.step(event, trace);
        const ids = { trace: trace?.context.id, span };
        withService((loaded) => {
          const record = { atMs, level, subject, message: headlineOf(message), replica, ...ids };
          loaded.add('events', record satisfies EventRecord);
        });
      },
    });
    return {
      api: createTelemetryApi({
        spans: () => spans.all(),
        requestEnded: (request, status) => spans.requestEnded(request, status),
        buffers: async () => (await service)?.views() ?? [],
        checkCluster(peer) {
          const record = core.state.children.get(peer.name)?.record;
          if (!isMember(record, peer) || record.kind !== 'cluster')
            throw new CodedError('not_a_member', peer.name);
        },
        relay: async (child, batch) =>
          (await service)?.relay(child, batch) ?? deferred('the parent has no exporter'),
      }),
      async start() {
        isRunning = true;
        events.on('stateChanged', update);
        update();
        await spans.start();
      },
      async stop() {
        isRunning = false;
        await (await service)?.stop();
        await spans.flush();
      },
    };
  },
};
