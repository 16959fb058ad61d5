/** Stores the Exporter, and passes its settings down the tree. */
import { isEqual } from '../../../core/base/equal.ts';
import { sealedSettingsRules } from '../../../core/kinds/sealed-settings.ts';
import type { DesiredMessage, Hello } from '../../../core/model/messages/messages.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { FeatureController, OrchestratorFeature } from '../../../core/orchestrator/feature.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { activeExportOf, InheritedExport } from './exports.ts';
import type { ExportSettings } from './message-fields.ts';
import { EXPORTER, type StoredExporterSpec } from './schema.ts';

export interface InheritExport {
  readonly type: 'inheritExport';
  readonly settings: ExportSettings | null;
}

const rules = sealedSettingsRules(EXPORTER, (spec: StoredExporterSpec) => ({
  ...spec,
  headers: spec.headers.digest,
}));

export const telemetry: OrchestratorFeature<InheritExport> = {
  rules: { [EXPORTER]: rules },
  commands: {
    inheritExport(state, { settings }, sinceMs) {
      state.part(InheritedExport).current = settings && { settings, sinceMs };
    },
  },
  createController: (context) => new ExportController(context),
};

class ExportController implements FeatureController {
  readonly #context: OrchestratorContext;
  readonly #state: OrchestratorState;
  /** The settings that each cluster has announced or was sent, if any. */
  readonly #ofClusters = new Map<string, ExportSettings>();
  /** The settings with which the clusters were last compared. Undefined forces a comparison. */
  #compared: ExportSettings | null | undefined;
  /** The parent's settings, until they are committed. */
  #received: ExportSettings | null | undefined;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.#state = context.state;
  }

  get isAnyDue(): boolean {
    if (this.#received !== undefined && isEqual(this.#received, this.#inherited))
      this.#received = undefined;
    return this.#received !== undefined;
  }

  decide(): InheritExport | null {
    return this.isAnyDue ? { type: 'inheritExport', settings: this.#received ?? null } : null;
  }

  desiredReceived({ exports }: DesiredMessage): void {
    if (exports !== undefined) this.#received = exports;
  }

  leadershipChanged(): void {
    // Another leader gets the settings in its own session, and they may be newer.
    const { leader, leads } = this.#context.leadership;
    if (!leads && leader !== null) this.#received = undefined;
  }

  statusForParent() {
    return {
      exports: (this.#received === undefined ? this.#inherited : this.#received) ?? undefined,
    };
  }

  helloReceived(child: string, { exports, kind }: Hello): void {
    if (kind !== 'cluster') return;
    this.#noteSettings(child, exports ?? null);
    this.#compared = undefined;
  }

  checkChildren(): readonly string[] {
    const wanted = this.#wanted;
    if (this.#compared !== undefined && isEqual(wanted, this.#compared)) return [];
    this.#compared = wanted;
    const { children } = this.#state;
    for (const name of this.#ofClusters.keys())
      if (!children.has(name)) this.#ofClusters.delete(name);
    const candidates = wanted === null ? this.#ofClusters.keys() : children.keys();
    return [...candidates].filter((child) => this.#isOutdated(child));
  }

  takeSettingsFor(child: string, _link: unknown, isGreeting: boolean) {
    // The greeting is sent before `helloReceived` has noted what the cluster has.
    if (isGreeting || !this.#isOutdated(child)) return null;
    const exports = this.#wanted;
    this.#noteSettings(child, exports);
    return { exports };
  }

  #isOutdated(child: string): boolean {
    const isCluster = this.#state.children.get(child)?.record.kind === 'cluster';
    return isCluster && !isEqual(this.#ofClusters.get(child) ?? null, this.#wanted);
  }

  #noteSettings(child: string, settings: ExportSettings | null): void {
    if (settings) this.#ofClusters.set(child, settings);
    else this.#ofClusters.delete(child);
  }

  get #wanted(): ExportSettings | null {
    return activeExportOf(this.#state)?.settings ?? null;
  }

  get #inherited(): ExportSettings | null {
    return this.#state.part(InheritedExport).current?.settings ?? null;
  }
}
