/** Connects this node's instances to others. Most of the code is loaded on first use. */

import type { Duplex } from 'node:stream';
import { listenToDatagrams } from '../../../adapters/streams/datagrams.ts';
import { join } from '../../../adapters/streams/join.ts';
import {
  type Listener,
  listenLocally,
  listenToPeers,
} from '../../../adapters/streams/listeners.ts';
import type { Agent } from '../../../core/agent/agent.ts';
import { levelOf } from '../../../core/base/ids.ts';
import { namespaceOf, namespaceOfId } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ConnectionView } from '../../../core/model/messages/connections.ts';
import { isSwitchingOver } from '../../../core/model/messages/live-migration.ts';
import { mayUse } from '../../../core/model/spec/sharing.ts';
import type { RunningWorkload } from '../../../drivers/agent/workload-driver.ts';
import type { Clock } from '../../../ports/clock.ts';
import { allowOptimiser } from '../../../server/up/optimiser.ts';
import { levelOfClient, taskOfClient } from '../core/client-ids.ts';
import { findPort } from '../core/local-targets.ts';
import type { HostCertificates } from './host-certificates.ts';
import type {
  ConnectedInstances,
  NodeConnections,
  NodeConnectionsComponents,
  StreamHandler,
} from './node-connections.ts';
import type { ServiceProxySupport } from './service-proxy.ts';

/** Loads the connection handling. Called when the first connection is needed. */
export type OpenConnections = (
  components: Pick<NodeConnectionsComponents, 'address' | 'clock' | 'instances' | 'peerUrl'>,
) => Promise<NodeConnections>;

export interface AgentConnectionsInit {
  readonly agent: () => Agent;
  readonly workloads: () => readonly RunningWorkload[];
  readonly certificates: HostCertificates;
  /** The port for direct connections from other nodes, or 0 if this node accepts none. */
  readonly peerPort: number;
  /** The address at which other nodes reach this machine. */
  readonly address: () => string;
}

export class AgentConnections {
  readonly support: ServiceProxySupport;
  readonly #clock: Clock;
  readonly #open: OpenConnections;
  readonly #init: AgentConnectionsInit;
  #opening: Promise<NodeConnections> | null = null;
  #peers: Listener | null = null;

  constructor(
    {
      clock,
      openConnections,
    }: { readonly clock: Clock; readonly openConnections: OpenConnections },
    init: AgentConnectionsInit,
  ) {
    this.#clock = clock;
    this.#open = openConnections;
    this.#init = init;
    this.support = {
      connect: async (...use) => (await this.opened()).connect(...use),
      forget: (instance) => void this.#opening?.then((opened) => opened.forget(instance)),
      readRemoteUsers: async () => (await this.#opening)?.remoteUsers.read() ?? new Map(),
      listen: listenForBoth,
      join,
    };
  }

  async start(): Promise<void> {
    const { peerPort } = this.#init;
    if (peerPort === 0) return;
    this.#peers = await listenToPeers(peerPort, async (socket) =>
      (await this.opened()).servePeer(socket),
    );
  }

  /** Serves the orchestrator, over a connection that this node has dialled. */
  async serve(socket: Duplex, head: Buffer, handlers: readonly StreamHandler[]): Promise<void> {
    (await this.opened()).serveOrchestrator(socket, head, handlers);
  }

  /** Call this when the uplink has opened, possibly to a new leader. */
  orchestratorChanged(): void {
    void this.#opening?.then((opened) => opened.orchestratorChanged());
  }

  async views(): Promise<readonly ConnectionView[]> {
    return (await this.#opening)?.views() ?? [];
  }

  async stop(): Promise<void> {
    this.#peers?.close();
    (await this.#opening)?.close();
  }

  opened(): Promise<NodeConnections> {
    const { address, peerPort } = this.#init;
    if (this.#opening === null) allowOptimiser();
    this.#opening ??= this.#open({
      address,
      clock: this.#clock,
      instances: connectedInstances(this.#init),
      peerUrl: () => (peerPort === 0 ? null : `https://${address()}:${peerPort}`),
    });
    return this.#opening;
  }
}

/** Listens on the same port for both TCP and UDP. */
const listenForBoth: ServiceProxySupport['listen'] = async (place, accept) => {
  const streams = await listenLocally(place, (socket) =>
    accept(socket, 'tcp', { address: socket.remoteAddress, port: socket.remotePort }),
  );
  const datagrams = await listenToDatagrams(place, (stream, client) =>
    accept(stream, 'udp', client),
  ).catch((error: unknown) => {
    streams.close();
    throw error;
  });
  return {
    close: () => {
      streams.close();
      datagrams.close();
    },
  };
};

function connectedInstances({
  agent,
  certificates,
  workloads,
}: AgentConnectionsInit): ConnectedInstances {
  const specsOf = (id: string) =>
    agent()
      .assignmentsOf(id)
      .map(({ spec }) => spec);
  return {
    endpointOf: (id, wanted) => {
      if (wanted.isPooled && !agent().isWanted(id)) return undefined; // https/drain-before-stop
      const ports = specsOf(id).flatMap((spec) => spec.ports);
      const port = findPort(ports, wanted);
      const report = agent().reports.get(id);
      if (isSwitchingOver(report?.migration))
        throw new CodedError('unavailable', `${id} is switching over to another node`);
      // Other nodes may have a stale list that includes an instance that is stopping or failing its
      // checks.
      if (report?.state !== 'RUNNING' || report.ready === false) return undefined;
      return report.endpoints.find(({ name }) => name === port?.name);
    },
    instancesHere: (id, service) =>
      agent().assignments.flatMap((one) =>
        one.service === service &&
        levelOf(one.id) === levelOfClient(id) &&
        mayUse(namespaceOfId(id), namespaceOf(service), one.spec)
          ? one.id
          : [],
      ),
    isSharedWith: (id, entry) => specsOf(id).some(({ sharedWith }) => sharedWith?.includes(entry)),
    isMeasured: (id) => specsOf(id).some(({ selfOrganising }) => selfOrganising),
    certificateFor: (id, host) => {
      const [assignment] = agent().assignmentsOf(id);
      return assignment ? certificates.find(assignment, host) : null;
    },
    useOf: (id, service) => {
      const task = taskOfClient(id);
      const users = task === undefined ? specsOf(id) : workloads().filter((one) => one.id === task);
      return users.flatMap(({ uses }) => uses).find((use) => use.service === service);
    },
  };
}
