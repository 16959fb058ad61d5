/**
 * The node's side of the session with its parent: a hello when the link opens, then reports of what
 * has changed. What counts as a change is decided by `ChildSession` (invariants C).
 */

import type { FeatureStatus } from '../../features/messages.ts';
import type { LabelChanges } from '../model/labels.ts';
import { type KeptSettings, noteSettings, reportInventory } from '../model/messages/inventory.ts';
import type { DesiredMessage, InstanceReport } from '../model/messages/messages.ts';
import type { ContentsReport } from '../model/messages/node-contents.ts';
import type { NodeUse } from '../model/messages/node-use.ts';
import type { ChildReadings } from '../model/messages/readings.ts';
import type { VolumeReport } from '../model/messages/volume-ids.ts';
import { type ChildStatus, type DesiredUpdate, UplinkSession } from '../uplink/uplink-session.ts';
import type { EmitEffect } from './contract.ts';
import type { DesiredState } from './desired-state.ts';
import type { InstanceOnNode } from './instance-on-node.ts';
import type { NodeResources } from './node-resources.ts';

export class NodeUplink {
  readonly #session: UplinkSession;
  readonly #instances: ReadonlyMap<string, InstanceOnNode>;
  readonly #desired: DesiredState;
  readonly #resources: NodeResources;
  readonly #emit: EmitEffect;
  readonly #latest = new Map<string, InstanceReport>();
  readonly #settings: KeptSettings = {};
  contents: readonly ContentsReport[] | undefined;
  volumes: readonly VolumeReport[] | undefined;
  readings: ChildReadings | undefined;
  #use: NodeUse | undefined;
  #features: FeatureStatus | undefined;

  constructor(
    components: {
      readonly instances: ReadonlyMap<string, InstanceOnNode>;
      readonly desired: DesiredState;
      readonly resources: NodeResources;
      readonly emit: EmitEffect;
    },
    init: { readonly software: string; readonly protocol?: number | undefined },
  ) {
    this.#session = new UplinkSession('node', init.software, init.protocol);
    this.#instances = components.instances;
    this.#desired = components.desired;
    this.#resources = components.resources;
    this.#emit = components.emit;
  }

  /** The latest report of each instance, by id, whether or not it has reached the parent. */
  get latest(): ReadonlyMap<string, InstanceReport> {
    return this.#latest;
  }

  linkOpened(session: string, nowMs: number, labels?: LabelChanges): void {
    if (labels) this.#settings.labels = labels;
    const hello = this.#session.linkOpened(session, this.#status(), nowMs);
    this.#emit({ type: 'sendToParent', message: hello });
  }

  linkClosed(): void {
    this.#session.linkClosed();
  }

  /** Stores the measured resource usage, to be sent with the next heartbeat. */
  useMeasured(use: NodeUse): void {
    this.#use = use;
  }

  /** Merges one feature's status into the report, keeping the status of the other features. */
  featureStatusChanged(status: FeatureStatus): void {
    this.#features = { ...this.#features, ...status };
  }

  /** Returns the update that the message completes, or null if it completes none. */
  desiredReceived(message: DesiredMessage): DesiredUpdate | null {
    noteSettings(this.#settings, message);
    if (message.inventoryFrom !== undefined) this.#sendInventory(message);
    const received = this.#session.desiredReceived(message);
    if (received.kind === 'broken') this.#emit({ type: 'restartUplink', reason: received.reason });
    return received.kind === 'desired' ? received.update : null;
  }

  #sendInventory(request: DesiredMessage): void {
    const items = [...this.#instances.values()].flatMap(({ assignment, isWanted, refusal }) => {
      const { id, isStaging, service, spec, stop } = assignment;
      return isWanted && !refusal && !isStaging ? { id, service, spec, isStopped: !!stop } : [];
    });
    this.#emit({ type: 'sendToParent', message: reportInventory(request, items, this.#settings) });
  }

  /** Sends a report if anything has changed or a heartbeat is due. */
  sendWhenDue(nowMs: number): void {
    const report = this.#session.report(this.#status(), nowMs);
    if (report) this.#emit({ type: 'sendToParent', message: report });
  }

  nextHeartbeatMs(): number {
    return this.#session.nextHeartbeatMs();
  }

  #status(): ChildStatus {
    for (const id of this.#latest.keys()) if (!this.#instances.has(id)) this.#latest.delete(id);
    for (const { id, report } of this.#instances.values()) this.#latest.set(id, report);
    const { epoch, version } = this.#desired;
    const summary = this.#resources.summary();
    const { contents, latest: instances, readings, volumes } = this;
    return {
      epoch,
      version,
      summary,
      instances,
      use: this.#use,
      readings,
      contents,
      features: this.#features,
      volumes,
    };
  }
}
