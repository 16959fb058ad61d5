/** Keeps the revocations at the sites, and exchanges inventories after a restore. */

import { isEqual } from '../../../core/base/equal.ts';
import {
  type InventoryItem,
  type KeptSettings,
  noteSettings,
  reportInventory,
} from '../../../core/model/messages/inventory.ts';
import type { DesiredMessage, Hello, UpMessage } from '../../../core/model/messages/messages.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { FeatureController, OrchestratorFeature } from '../../../core/orchestrator/feature.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { activeAssignments, wantedSpec } from '../../../services/reconcile/core/assignments.ts';
import { pinnedSitesIn } from '../../../services/waves/core/orders.ts';
import { storedSettingsOf } from './desired-fields.ts';
import { HeldChildren } from './held-children.ts';
import type { UnknownMember } from './schema.ts';
import { recoveryOf } from './state.ts';

export interface InheritRevocations {
  readonly type: 'inheritRevocations';
  readonly revocations: readonly string[];
}

export const recovery: OrchestratorFeature<InheritRevocations> = {
  rules: {},
  commands: {
    inheritRevocations(state, { revocations }) {
      recoveryOf(state).parentRevocations = revocations;
    },
  },
  createController: (context) => new RecoveryController(context),
};

class RecoveryController implements FeatureController {
  readonly #context: OrchestratorContext;
  readonly #held: HeldChildren;
  readonly #settings: KeptSettings = {};
  readonly #digests = new WeakMap<readonly string[], string>();
  /** The digest of the revocations that each site has announced or was sent. */
  readonly #ofSites = new Map<string, string | undefined>();
  /** The list with which the sites were last compared. Null forces a comparison. */
  #compared: readonly string[] | null = null;
  /** The parent's revocations, until they are committed. */
  #received: readonly string[] | undefined;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.#held = context.local(HeldChildren);
  }

  get isAnyDue(): boolean {
    if (this.#received && isEqual(this.#received, this.#inherited)) this.#received = undefined;
    return this.#received !== undefined;
  }

  decide(): InheritRevocations | null {
    return this.isAnyDue ? { type: 'inheritRevocations', revocations: this.#received ?? [] } : null;
  }

  leadershipChanged(): void {
    const { leader, leads } = this.#context.leadership;
    if (!leads && leader !== null) this.#received = undefined;
  }

  desiredReceived(message: DesiredMessage): void {
    if (message.revocations) this.#received = message.revocations;
    noteSettings(this.#settings, message);
    if (message.inventoryFrom === undefined) return;
    const { state } = this.#context;
    const settings = { ...this.#settings, ...storedSettingsOf(state) };
    const report = reportInventory(message, listAssignments(state), settings);
    const revocations = [...(this.#inherited ?? [])];
    this.#context.emit({ type: 'sendToParent', message: { ...report, revocations } });
  }

  statusForParent() {
    return { revocationsDigest: this.#digestOf(this.#received ?? this.#inherited) };
  }

  heldMessageReceived(child: string, message: UpMessage): void {
    this.#held.messageReceived(child, message);
  }

  childRefused(peer: UnknownMember): void {
    this.#held.childRefused(peer);
  }

  helloReceived(child: string, { kind, revocationsDigest }: Hello): void {
    if (kind !== 'cluster') return;
    this.#ofSites.set(child, revocationsDigest);
    this.#compared = null;
  }

  checkChildren(): readonly string[] {
    const { children, revocations } = this.#context.state;
    if (this.#compared === revocations) return [];
    this.#compared = revocations;
    for (const name of this.#ofSites.keys()) if (!children.has(name)) this.#ofSites.delete(name);
    return [...this.#ofSites.keys()].filter((site) => this.#isOutdated(site));
  }

  takeSettingsFor(child: string, _link: unknown, isGreeting: boolean) {
    // The greeting is sent before `helloReceived` has noted what the site has.
    if (isGreeting || !this.#isOutdated(child)) return null;
    const { revocations } = this.#context.state;
    this.#ofSites.set(child, this.#digestOf(revocations));
    return { revocations: [...revocations] };
  }

  #isOutdated(child: string): boolean {
    const digest = this.#digestOf(this.#context.state.revocations);
    return this.#ofSites.has(child) && this.#ofSites.get(child) !== digest;
  }

  #digestOf(ids: readonly string[] | undefined): string | undefined {
    if (!ids?.length) return undefined;
    const digest = this.#digests.get(ids) ?? this.#context.state.hash(ids.join()).slice(0, 16);
    this.#digests.set(ids, digest);
    return digest;
  }

  get #inherited(): readonly string[] | undefined {
    return recoveryOf(this.#context.state).parentRevocations;
  }
}

/** The parent's assignments, each with the spec that this cluster runs for it. */
function listAssignments(state: OrchestratorState): InventoryItem[] {
  return [...state.services.values()].flatMap((service) =>
    activeAssignments(service)
      .filter(({ isStaging }) => !isStaging)
      .map((assignment) => ({
        id: assignment.id,
        service: service.service,
        spec: wantedSpec(service, assignment),
        restart: service.wanted?.restart,
        pins: pinnedSitesIn(service.parentOrders),
        isStopped:
          service.parentStop !== undefined && service.parentStop.id !== service.overriddenStop,
      })),
  );
}
