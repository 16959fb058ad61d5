/** What an orchestrator exports: what its own Exporter says, or else what its parent exports. */
import type { OrchestratorState, StatePart } from '../../../core/orchestrator/state/state.ts';
import type { ExportSettings } from './message-fields.ts';
import { EXPORTER, EXPORTER_NAME, type StoredExporterSpec } from './schema.ts';

export interface ActiveExport {
  readonly settings: ExportSettings;
  /** When the settings took effect here. */
  readonly sinceMs: number;
  /** Undefined if the records go to the parent. */
  readonly own?: StoredExporterSpec | undefined;
}

/** The parent's settings are replicated, so that a site keeps buffering if it restarts offline. */
export class InheritedExport implements StatePart {
  current: ActiveExport | null = null;

  toJSON(): ActiveExport | null {
    return this.current;
  }

  restore(stored: unknown): void {
    this.current = (stored ?? null) as ActiveExport | null;
  }
}

export function activeExportOf(state: OrchestratorState): ActiveExport | null {
  const record = state.resource(EXPORTER, EXPORTER_NAME);
  if (!record) return state.part(InheritedExport).current;
  const own = record.spec as StoredExporterSpec; // sealed when it was applied
  const settings = { signals: own.signals, intervalMs: own.interval, bufferBytes: own.buffer };
  return { settings, sinceMs: record.updatedAtMs, own };
}
