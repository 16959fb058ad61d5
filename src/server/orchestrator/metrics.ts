/**
 * Metrics for Prometheus: counts, states of instances, and the process itself. Label sets stay
 * small.
 */
import { Gauge, Registry } from 'prom-client';
import type { UplinkCounters } from '../../adapters/mqtt/payload.ts';
import { INSTANCE_STATES } from '../../core/model/instance-state.ts';
import type { LatestReadings } from '../../core/orchestrator/views/reading-sums.ts';
import type { OrchestratorBackend } from '../../drivers/orchestrator/orchestrator-backend.ts';
import type { PortUse } from '../../services/connections/node/port-publisher.ts';
import type { RelayCounters } from '../../services/connections/node/relay.ts';
import { addReadingMetrics } from './reading-metrics.ts';

export interface Metrics {
  /**
   * Renders the metrics in the Prometheus text format. `withServices` is false for a provider, who
   * must not see metrics about services.
   */
  text(withServices: boolean): Promise<string>;
}

const OF_SERVICES = /^# HELP tendril_(?:service|instances|published_port)/;

/** Creates the orchestrator's metrics. Values are only computed when they are scraped. */
export function createMetrics({
  backend,
  latestReadings,
  published,
  relayCounters,
  uplinkCounters,
}: {
  readonly backend: OrchestratorBackend;
  readonly latestReadings: () => LatestReadings;
  readonly published: { readonly uses: readonly PortUse[] };
  readonly relayCounters: RelayCounters;
  readonly uplinkCounters: UplinkCounters;
}): Metrics {
  const registry = new Registry();
  addTotals(registry, backend);
  addProcess(registry);
  addUplinks(registry, uplinkCounters);
  addRelay(registry, relayCounters);
  addStates(registry, backend);
  addNodeUse(registry, backend);
  addPublishedPorts(registry, published);
  const setReadings = addReadingMetrics(registry);
  return {
    text: async (withServices) => {
      setReadings(latestReadings());
      const blocks = (await registry.metrics()).split('\n\n');
      return blocks.filter((block) => withServices || !OF_SERVICES.test(block)).join('\n\n');
    },
  };
}

function addTotals(registry: Registry, backend: OrchestratorBackend): void {
  addGauge(
    registry,
    'tendril_services',
    "Services, including the parent's.",
    () => backend.services().length,
  );
  addGauge(
    registry,
    'tendril_instances_wanted',
    'Desired instances.',
    () => backend.status().instances.wanted,
  );
  addGauge(
    registry,
    'tendril_log_index',
    'Index of the last applied log entry.',
    () => backend.status().log.index,
  );
  addGauge(registry, 'tendril_parent_connected', '1 while the link to the parent is open.', () =>
    backend.status().parent?.connected ? 1 : 0,
  );
}

function addProcess(registry: Registry): void {
  addGauge(registry, 'process_resident_memory_bytes', 'Resident memory.', () =>
    process.memoryUsage.rss(),
  );
  addGauge(registry, 'process_cpu_seconds_total', 'CPU used since the start.', () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1e6;
  });
}

function addUplinks(registry: Registry, counters: UplinkCounters): void {
  for (const direction of ['In', 'Out'] as const) {
    const name = direction === 'In' ? 'received' : 'sent';
    addGauge(
      registry,
      `tendril_uplink_messages_${name}_total`,
      `Messages ${name} on children's links.`,
      () => counters[`messages${direction}`],
    );
    addGauge(
      registry,
      `tendril_uplink_bytes_${name}_total`,
      `Payload bytes ${name} on children's links.`,
      () => counters[`bytes${direction}`],
    );
  }
  addGauge(
    registry,
    'tendril_uplink_messages_invalid_total',
    "Messages on children's links that were dropped.",
    () => counters.droppedInvalid,
  );
}

function addRelay(registry: Registry, counters: RelayCounters): void {
  const sessions = 'Sessions between nodes that this orchestrator relays';
  addGauge(registry, 'tendril_relay_sessions', `${sessions}.`, () => counters.openStreams);
  addGauge(
    registry,
    'tendril_relay_sessions_total',
    `${sessions}, since the start.`,
    () => counters.streams,
  );
  addGauge(
    registry,
    'tendril_relay_bytes_total',
    'Bytes in relayed sessions.',
    () => counters.bytes,
  );
  addGauge(
    registry,
    'tendril_relay_refusals_total',
    'Relayed sessions that were refused.',
    () => counters.refusals,
  );
}

function addStates(registry: Registry, backend: OrchestratorBackend): void {
  new Gauge({
    name: 'tendril_instances',
    help: 'Instances by state.',
    labelNames: ['state'],
    registers: [registry],
    collect() {
      const counts = new Map<string, number>(INSTANCE_STATES.map((state) => [state, 0]));
      for (const { state } of backend.instances()) counts.set(state, (counts.get(state) ?? 0) + 1);
      for (const [state, count] of counts) this.set({ state }, count);
    },
  });
  new Gauge({
    name: 'tendril_children',
    help: 'Nodes and clusters by state.',
    labelNames: ['kind', 'state'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { kind, state } of backend.children()) this.inc({ kind, state });
    },
  });
}

function addNodeUse(registry: Registry, backend: OrchestratorBackend): void {
  for (const resource of ['cpu', 'memory'] as const)
    new Gauge({
      name: `tendril_node_${resource}_use_ratio`,
      help: `Utilisation of ${resource === 'cpu' ? 'CPU' : resource} by node, from 0 to 1.`,
      labelNames: ['node'],
      registers: [registry],
      collect() {
        this.reset();
        for (const { name, use } of backend.children())
          if (use) this.set({ node: name }, use[resource] / 100);
      },
    });
}

function addPublishedPorts(
  registry: Registry,
  published: { readonly uses: readonly PortUse[] },
): void {
  for (const [field, name, help] of [
    ['open', 'connections', 'Open client connections by published port.'],
    ['refused', 'refusals_total', 'Refused client connections by published port.'],
  ] as const)
    new Gauge({
      name: `tendril_published_port_${name}`,
      help,
      labelNames: ['port'],
      registers: [registry],
      collect() {
        this.reset();
        for (const use of published.uses) this.set({ port: use.port }, use[field]);
      },
    });
}

function addGauge(registry: Registry, name: string, help: string, read: () => number): void {
  new Gauge({
    name,
    help,
    registers: [registry],
    collect() {
      this.set(read());
    },
  });
}
