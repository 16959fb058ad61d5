/** Connects this node's instances to others. Most of the code is loaded on first use. */

import type { Duplex } from 'node:stream';
import { listenToDatagrams } from '../../../adapters/streams/datagrams.ts';
import { abort, join } from '../../../adapters/streams/join.ts';
import { listenLocally } from '../../../adapters/streams/listeners.ts';
import type { MachineLoop, ProbeHandle } from '../../../async/machine-loop.ts';
import type { Agent } from '../../../core/agent/agent.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { levelOf } from '../../../core/base/ids.ts';
import { namespaceOf, namespaceOfId } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ConnectionView } from '../../../core/model/messages/connections.ts';
import { isSwitchingOver } from '../../../core/model/messages/live-migration.ts';
import { mayUse } from '../../../core/model/spec/sharing.ts';
import type { DocumentComponents } from '../../../drivers/agent/damaged-documents.ts';
import type { RunningWorkload } from '../../../drivers/agent/workload-driver.ts';
import { allowOptimiser } from '../../../io/internals/v8-flags.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Uplink } from '../../../ports/uplink.ts';
import { isRefusedAsCopy } from '../../enrolment/node/own-machine.ts';
import { levelOfClient, taskOfClient } from '../core/client-ids.ts';
import { findPort } from '../core/local-targets.ts';
import type { PeerStatus } from '../core/message-fields.ts';
import type { HostCertificates } from './host-certificates.ts';
import type {
  ConnectedInstances,
  NodeConnections,
  NodeConnectionsComponents,
  StreamHandler,
} from './node-connections.ts';
import { PeerPort, type PeerSettings } from './peer-port.ts';
import type { ConnectNearby } from './service-connections.ts';
import type { ServiceProxySupport } from './service-proxy.ts';
import { SiteDirectory } from './site-directory.ts';

/** How soon the peer port follows the node's address and assignments. */
const CHECK_MS = 5_000;

/** Loads the connection handling. Called when the first connection is needed. */
export type OpenConnections = (
  components: Pick<NodeConnectionsComponents, 'address' | 'clock' | 'directory' | 'instances'>,
) => Promise<NodeConnections>;

export interface AgentConnectionsInit {
  readonly agent: () => Agent;
  readonly workloads: () => readonly RunningWorkload[];
  readonly certificates: HostCertificates;
  readonly report: (status: PeerStatus) => void;
  readonly peers: PeerSettings;
  /** The address at which other nodes reach this machine. */
  readonly address: () => string;
}

export interface AgentConnectionsComponents extends DocumentComponents {
  readonly loop: MachineLoop;
  readonly clock: Clock;
  readonly openConnections: OpenConnections;
}

export class AgentConnections {
  readonly support: ServiceProxySupport;
  readonly #clock: Clock;
  readonly #loop: MachineLoop;
  readonly #open: OpenConnections;
  readonly #init: AgentConnectionsInit;
  readonly #directory: SiteDirectory;
  readonly #listener: PeerPort;
  #opening: Promise<NodeConnections> | null = null;
  #isRunning = false;
  #checking = Promise.resolve();
  #probe: ProbeHandle | undefined;
  #status: PeerStatus | null = null;

  constructor(components: AgentConnectionsComponents, init: AgentConnectionsInit) {
    const accept = async (socket: Duplex) => (await this.opened()).servePeer(socket);
    this.#clock = components.clock;
    this.#loop = components.loop;
    this.#open = components.openConnections;
    this.#directory = new SiteDirectory(components);
    this.#listener = new PeerPort({ logger: components.logger, accept }, init.peers);
    this.#init = init;
    this.support = {
      connect: async (...use) => (await this.opened()).connect(...use),
      forget: (instance) => void this.#opening?.then((opened) => opened.forget(instance)),
      readRemoteUsers: async () => (await this.#opening)?.remoteUsers.read() ?? new Map(),
      listen: listenForBoth,
      join,
      abort,
    };
  }

  /** Call this before the agent starts, because its instances may connect at once. */
  restore(): Promise<void> {
    return this.#directory.restore();
  }

  /** Call this once the agent knows its assignments. */
  start(): Promise<void> {
    this.#isRunning = true;
    const run = () => this.#checkPeers();
    this.#probe = this.#loop.add({ subject: 'the peer port', everyMs: CHECK_MS, run });
    return this.#checkPeers();
  }

  /** Returns the uplink to use instead, through which this class follows the orchestrator. */
  watch(uplink: Uplink): Uplink {
    return {
      open: (listener) =>
        uplink.open({
          opened: () => {
            // The link may lead to a new leader.
            void this.#opening?.then((opened) => opened.orchestratorChanged());
            listener.opened();
          },
          received: (message) => {
            listener.received(message);
            if (message.type !== 'desired' || !message.directory) return;
            this.#directory.replace(message.directory);
            this.#probe?.wake();
          },
          closed: (reason, silentMs) => {
            // The copied key would let a second machine write to the site's databases.
            if (isRefusedAsCopy(reason)) this.#directory.clear();
            listener.closed(reason, silentMs);
          },
        }),
      send: (message) => uplink.send(message),
      reopen: (reason) => uplink.reopen(reason),
      close: () => uplink.close(),
    };
  }

  /** Returns null if this node has to terminate TLS for the user, or to measure the connection. */
  readonly connectUser: ConnectNearby = (instance, port) => {
    if (port.host !== undefined || connectedInstances(this.#init).isMeasured(instance)) return null;
    return this.opened().then((opened) => opened.connectLocally(instance, port));
  };

  /** Serves the orchestrator, over a connection that this node has dialled. */
  async serve(socket: Duplex, head: Buffer, handlers: readonly StreamHandler[]): Promise<void> {
    (await this.opened()).serveOrchestrator(socket, head, handlers);
  }

  async views(): Promise<readonly ConnectionView[]> {
    return (await this.#opening)?.views() ?? [];
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    this.#probe?.remove();
    await this.#checkPeers();
    await this.#directory.flush();
    (await this.#opening)?.close();
  }

  opened(): Promise<NodeConnections> {
    const { address } = this.#init;
    if (this.#opening === null) allowOptimiser();
    this.#opening ??= this.#open({
      address,
      clock: this.#clock,
      instances: connectedInstances(this.#init),
      directory: this.#directory,
    });
    return this.#opening;
  }

  #checkPeers(): Promise<void> {
    this.#checking = this.#checking.then(() => this.#updatePeerPort());
    return this.#checking;
  }

  async #updatePeerPort(): Promise<void> {
    const { address, agent, report } = this.#init;
    const directory = this.#directory;
    const isAssigned = ({ target }: { target: string }) => agent().assignmentsOf(target).length > 0;
    const isUsed = this.#isRunning && directory.tickets.some(isAssigned);
    await this.#listener.update(isUsed ? address() : null);
    if (!this.#isRunning) return;
    const { unlisted } = directory;
    const status: PeerStatus = {
      ...(unlisted.length > 0 && { unlisted }),
      ...(!directory.isEmpty && { hasDirectory: true }),
      ...(this.#listener.address && { address: this.#listener.address }),
    };
    if (!isEqual(status, this.#status)) report(status);
    this.#status = status;
    directory.save();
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
