/** Stores the Exporter, and passes its settings down the tree. */
import { isEqual } from '../../../core/base/equal.ts';
import { ok, refused } from '../../../core/base/result.ts';
import type { ResourceRules } from '../../../core/kinds/kind.ts';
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

const rules: ResourceRules<StoredExporterSpec> = {
  apply(state, { labels, name, spec }, atMs, changes) {
    const present = state.resource(EXPORTER, name);
    // Sealing the same headers yields another ciphertext each time, so only digests are compared.
    const comparable = (one: StoredExporterSpec) => ({ ...one, headers: one.headers.digest });
    const isSame =
      present && isEqual(comparable(present.spec as StoredExporterSpec), comparable(spec));
    if (isSame && isEqual(present.labels, labels)) return ok({ effect: 'unchanged', name });
    const createdAtMs = present?.createdAtMs ?? atMs;
    state.putResource({ kind: EXPORTER, name, labels, spec, createdAtMs, updatedAtMs: atMs });
    changes.changedResources.add(`${EXPORTER}/${name}`);
    changes.event(`exporter/${name}`, present ? 'changed' : 'created');
    return ok({ effect: present ? 'changed' : 'created', name });
  },

  delete(state, name, _atMs, changes) {
    if (!state.resource(EXPORTER, name))
      return refused({ code: 'not_found', what: `exporter ${name}`, details: [] });
    state.removeResource(EXPORTER, name);
    changes.changedResources.add(`${EXPORTER}/${name}`);
    changes.event(`exporter/${name}`, 'is gone');
    return ok({ effect: 'deleted', name });
  },
};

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
