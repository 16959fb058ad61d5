/** How a cluster learns what its parent exports. Nodes neither send nor receive these fields. */
import * as z from 'zod/mini';
import { maxItems } from '../../../core/base/length-checks.ts';
import type { MessageFeature } from '../../../core/model/messages/feature-fields.ts';
import { telemetryLimits } from './limits.ts';

export const SIGNALS = ['traces', 'events', 'output'] as const;
export type Signal = (typeof SIGNALS)[number];

/** All that a site knows of an Exporter. It never gets the address or the headers. */
const exportSettingsSchema = z.strictObject({
  signals: z.array(z.enum(SIGNALS)).check(maxItems(SIGNALS.length)),
  intervalMs: z.number().check(z.minimum(1_000)),
  bufferBytes: z.number().check(z.minimum(0), z.maximum(telemetryLimits.exportBufferBytes)),
});
export type ExportSettings = z.output<typeof exportSettingsSchema>;

export const telemetryFields = {
  /** The settings that the cluster has from its parent, if any. */
  hello: { exports: z.optional(exportSettingsSchema) },
  /** Sent to a cluster whose settings are outdated. Null ends the export. */
  desired: { exports: z.optional(z.nullable(exportSettingsSchema)) },
};

export interface ReportedExports {
  readonly exports?: ExportSettings | undefined;
}

export const telemetryMessages: MessageFeature = {
  createReporter: () => ({
    hello: ({ exports }) => (exports ? { exports } : {}),
    takeChanges: () => null,
  }),
};
