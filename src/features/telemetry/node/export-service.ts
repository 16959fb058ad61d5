/**
 * The export of one replica: a buffer for each signal, and the way from there to the collector or
 * the parent. It is loaded when an Exporter first applies to the orchestrator.
 */

import { setMaxListeners } from 'node:events';
import { join } from 'node:path';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ReplicaFeatureComponents } from '../../../server/orchestrator/replica-feature.ts';
import { type ActiveExport, activeExportOf } from '../core/exports.ts';
import { telemetryLimits } from '../core/limits.ts';
import { SIGNALS, type Signal } from '../core/message-fields.ts';
import {
  BATCH_PATH,
  type BatchDelivery,
  type BufferView,
  deferred,
  deliverySchema,
  EXPORTER_NAME,
  type TelemetryBatch,
} from '../core/schema.ts';
import { packRecords, postToCollector } from './collector.ts';
import { deleteBuffers } from './delete-buffers.ts';
import { DiskBuffer } from './disk-buffer.ts';
import { type FollowedInstance, OutputFollower } from './output-follower.ts';
import { SignalExporter } from './signal-exporter.ts';

/** Allows for a full batch on a slow link, and for the collector's timeout. */
const PARENT_TIMEOUT_MS = 60_000;
const DROP_EVENT_MS = 3_600_000;
/** How much output a replica reads again when it takes over a node from another replica. */
const TAKEOVER_MS = 60_000;

type ExportComponents = Omit<ReplicaFeatureComponents, 'features'>;

export class ExportService {
  readonly #components: ExportComponents;
  readonly #directory: string;
  readonly #exporters = new Map<Signal, SignalExporter>();
  readonly #stopped = new AbortController();
  /** Orders changes of the settings, so that a buffer is deleted before it is opened again. */
  readonly #changes = new SerialQueue();
  /** The children of which a batch is being relayed, each with its signal and origin. */
  readonly #relaying = new Set<string>();
  #active: ActiveExport | null = null;
  #follower: OutputFollower | null = null;
  #dropEventAtMs = Number.NEGATIVE_INFINITY;

  constructor(components: ExportComponents, directory: string) {
    this.#components = components;
    setMaxListeners(0, this.#stopped.signal); // one for each batch that is under way
    this.#directory = directory;
  }

  /** Follows the replicated state. Records that are added afterwards wait for this to finish. */
  update(): void {
    const active = activeExportOf(this.#components.core.state);
    if (isEqual(active, this.#active) || this.#stopped.signal.aborted) return;
    this.#active = active;
    void this.#changes.run(async () => {
      for (const signal of SIGNALS)
        if (active?.settings.signals.includes(signal)) this.#open(signal);
        else await this.#discard(signal);
    });
  }

  add(signal: Signal, record: object): void {
    void this.#changes.run(async () => this.#exporters.get(signal)?.buffer.add(record));
  }

  views(): BufferView[] {
    const omitted = this.#follower?.omitted ?? 0;
    const tooMany = omitted > 0 ? `${omitted} instances are left out: there are too many` : '';
    return [...this.#exporters].map(([signal, { buffer, exportedAtMs, problem }]) => ({
      site: '',
      signal,
      ...buffer.counts,
      exportedAtMs,
      problem: problem || (signal === 'output' ? tooMany : ''),
    }));
  }

  /** Passes on a child's batch. The child's name comes first, so it cannot pose as another site. */
  async relay(child: string, batch: TelemetryBatch): Promise<BatchDelivery> {
    const own = [...this.#relaying].filter((key) => key.startsWith(`${child} `)).length;
    const key = `${child} ${batch.site} ${batch.signal}`;
    const { relayedBatches } = telemetryLimits;
    // A child's own batches weigh more, so that one child can take only a quarter of the slots.
    if (this.#relaying.has(key) || this.#relaying.size + 3 * own >= relayedBatches)
      return deferred(`${this.#components.core.state.name} is busy with other batches`);
    this.#relaying.add(key);
    const site = batch.site === '' ? child : `${child}/${batch.site}`;
    return this.#deliver({ ...batch, site }).finally(() => this.#relaying.delete(key));
  }

  stop(): Promise<void> {
    this.#stopped.abort();
    return this.#changes.run(async () => {
      await this.#follower?.stop();
      for (const exporter of this.#exporters.values()) exporter.stop();
      for (const { buffer } of this.#exporters.values()) await buffer.flush();
    });
  }

  #open(signal: Signal): void {
    const present = this.#exporters.get(signal);
    present?.wake();
    if (present) return;
    const { clock, driver, outputs, reserve } = this.#components;
    const directory = join(this.#directory, signal);
    const buffer = new DiskBuffer(
      {
        // Without settings, the buffer is about to be discarded.
        capacityBytes: () => this.#active?.settings.bufferBytes ?? Number.POSITIVE_INFINITY,
        isDiskLow: () => reserve.isLow,
        onDropped: () => this.#noteDrop(),
      },
      directory,
    );
    const isOffline = () => !this.#active?.own && driver.isParentOffline;
    const exporter = new SignalExporter({
      clock,
      buffer,
      intervalMs: () => this.#active?.settings.intervalMs ?? PARENT_TIMEOUT_MS,
      findObstacle: () => (isOffline() ? 'the site is offline' : null),
      send: async (lines) => this.#deliver({ site: '', signal, records: await packRecords(lines) }),
    });
    this.#exporters.set(signal, exporter);
    if (signal !== 'output') return;
    this.#follower = new OutputFollower(
      {
        clock,
        buffer,
        instances: () => this.#instances(),
        follow: (id, sinceMs, ended) =>
          outputs(id, { follow: true, timestamps: true, sinceMs, signal: ended }),
      },
      directory,
    );
  }

  async #discard(signal: Signal): Promise<void> {
    const exporter = this.#exporters.get(signal);
    this.#exporters.delete(signal);
    exporter?.stop();
    if (signal === 'output') {
      await this.#follower?.stop();
      this.#follower = null;
    }
    // Without an exporter, the files of an earlier process may still be there.
    await (exporter ? exporter.buffer.discard() : deleteBuffers(join(this.#directory, signal)));
  }

  /** The instances on the nodes that are, or would be, connected to this replica. */
  #instances(): FollowedInstance[] {
    const { clock, core } = this.#components;
    const { state } = core;
    const isGroup = state.replicas.size > 1;
    if (isGroup && !core.isServing) return [];
    const sinceMs = Math.max(this.#active?.sinceMs ?? 0, isGroup ? clock.nowMs() - TAKEOVER_MS : 0);
    return [...state.children].flatMap(([node, { record }]) => {
      if (record.kind !== 'node' || core.viaOf(node) !== null) return [];
      return state.instancesOn(node).map(({ id, service }) => ({
        instance: id,
        node,
        service: state.services.get(service)?.service ?? service,
        sinceMs,
        isReachable: core.hasSession(node),
      }));
    });
  }

  async #deliver(batch: TelemetryBatch): Promise<BatchDelivery> {
    const { core, identity, parent } = this.#components;
    const { name: orchestrator } = core.state;
    const { own, settings } = this.#active ?? {};
    if (!settings?.signals.includes(batch.signal))
      return deferred(`${orchestrator} does not export ${batch.signal}`);
    try {
      if (!own) {
        const { signal } = this.#stopped;
        const response = await parent.request('POST', BATCH_PATH, batch, PARENT_TIMEOUT_MS, signal);
        return deliverySchema.parse(response);
      }
      if (!identity.cipher) return deferred('this replica cannot decrypt the headers');
      const headers = JSON.parse(identity.cipher.open(own.headers.text)) as Record<string, string>;
      const collector = { endpoint: own.endpoint, headers, orchestrator };
      return await postToCollector(collector, batch, this.#stopped.signal);
    } catch (error) {
      const cause = error instanceof CodedError ? error.message : 'an unexpected error';
      return deferred(`${orchestrator} cannot pass records on: ${cause}`);
    }
  }

  #noteDrop(): void {
    const { clock, driver } = this.#components;
    if (clock.elapsedMs() - this.#dropEventAtMs < DROP_EVENT_MS) return;
    this.#dropEventAtMs = clock.elapsedMs();
    const subject = `exporter/${EXPORTER_NAME}`;
    driver.recordEvent({ level: 'warning', subject, message: 'is dropping records' });
  }
}
