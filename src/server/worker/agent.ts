/** Starts the agent of this machine, with its runtimes, its capacity and its link to the parent. */

import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { ImageCleaner } from '../../adapters/docker/images/image-cleaner.ts';
import { PulledImages } from '../../adapters/docker/images/pulled-images.ts';
import { FileNodeFiles } from '../../adapters/file-store/node-files.ts';
import { FileRemovedOutputs } from '../../adapters/file-store/removed-outputs.ts';
import { FileStartNotes } from '../../adapters/file-store/start-notes.ts';
import { FileStore } from '../../adapters/file-store/store.ts';
import { OsHostPorts } from '../../adapters/native/host-ports.ts';
import { httpProbe } from '../../adapters/native/http-probe.ts';
import { findConfinementRemedy } from '../../adapters/native/linux/confinement.ts';
import {
  createJavaScriptRuntime,
  createWasmRuntime,
} from '../../adapters/native/module-runtimes.ts';
import { createProcessRuntime } from '../../adapters/native/process.ts';
import { createPythonRuntime } from '../../adapters/native/python.ts';
import { createVmRuntime } from '../../adapters/native/vm/vm-runtime.ts';
import { FileVolumeFolders } from '../../adapters/native/volume-folders.ts';
import { Nftables } from '../../adapters/nftables/nftables.ts';
import { createLayerCleanup, removeLayersExcept } from '../../adapters/oci/layers/layer-cleanup.ts';
import type { LoadFile } from '../../adapters/os-meter/load-file.ts';
import { OsDevices } from '../../adapters/os-meter/os-devices.ts';
import { OsMeter } from '../../adapters/os-meter/os-meter.ts';
import type { PositionFile } from '../../adapters/os-meter/position-file.ts';
import { createHome, memoryFolders } from '../../adapters/shared/linux/memory-folders.ts';
import { openText } from '../../adapters/tls/child-sealer.ts';
import { TmpfsSecretFiles } from '../../adapters/tmpfs/secret-files.ts';
import type { MachineLoop } from '../../async/machine-loop.ts';
import { withoutBrackets } from '../../core/base/urls.ts';
import { CodedError } from '../../core/model/errors.ts';
import { type Labels, withChanges } from '../../core/model/labels.ts';
import { MIGRATION } from '../../core/model/messages/live-migration.ts';
import { AgentDriver } from '../../drivers/agent/agent-driver.ts';
import { closeAll } from '../../drivers/close-all.ts';
import type { ParentLinkComponents } from '../../drivers/parent-link.ts';
import { type NodeCallHandler, NodeServer } from '../../io/node-server.ts';
import { findProxy, type HostAndPort } from '../../io/proxy-settings.ts';
import type { Clock } from '../../ports/clock.ts';
import type { LatencyProbe } from '../../ports/latency-probe.ts';
import type { Logger } from '../../ports/logger.ts';
import type { MachineInventory } from '../../ports/meter.ts';
import type { DockerRules } from '../../ports/network-rules.ts';
import type { RemovedOutputs } from '../../ports/removed-outputs.ts';
import type { Detection, Runtime } from '../../ports/runtime.ts';
import type { Store } from '../../ports/store.ts';
import type { UserSockets } from '../../ports/user-sockets.ts';
import { openAddressCheck } from '../../services/conditions/node/address-check.ts';
import {
  AgentConnections,
  type OpenConnections,
} from '../../services/connections/node/agent-connections.ts';
import { HostCertificates } from '../../services/connections/node/host-certificates.ts';
import type { StreamHandler } from '../../services/connections/node/node-connections.ts';
import type { ConnectNearby } from '../../services/connections/node/service-connections.ts';
import type { ServiceProxySupport } from '../../services/connections/node/service-proxy.ts';
import { MigrationLoader } from '../../services/live-migration/node/migration-loader.ts';
import { moveRoutes } from '../../services/self-organising/node/move-routes.ts';
import { MovedUsers } from '../../services/self-organising/node/moved-users.ts';
import { createLeaseFile } from '../../services/update-locks/node/lease-file.ts';
import { lockRoutes } from '../../services/update-locks/node/lock-routes.ts';
import { quietLogger } from '../quiet-logger.ts';
import { systemRandom } from '../random.ts';
import { allAddresses, ownAddress } from '../up/own-address.ts';
import type { Profile } from '../up/profile.ts';
import {
  type ContainerBackendSettings,
  createContainerRuntime,
  layersOf,
} from './container-runtimes.ts';
import type { NodeFeatures } from './node-feature.ts';
import { NodeLogs } from './node-logs.ts';
import { listReservedPorts } from './reserved-ports.ts';

export interface RunningAgent {
  /** All runtimes that this program supports, including those that this machine lacks. */
  readonly runtimes: readonly (Detection & { readonly name: string })[];
  callHandlers(): Promise<readonly NodeCallHandler[]>;
  serveTunnel(socket: Duplex, head: Buffer): Promise<void>;
  /** Connects a user of a port that the orchestrator in this process has published. */
  readonly connectUser: ConnectNearby;
  readonly ports: Pick<AgentDriver['ports'], 'isNeeded'>;
  stop(): Promise<void>;
}

/**
 * The directory that holds a machine's instances, and the uid that tags them. A node in a formed
 * cluster never changes either, so its instances keep running when its role changes (ADR 0048).
 */
export interface InstanceHome {
  readonly directory: string;
  readonly uid: string;
}

export interface AgentComponents {
  /** Called before the driver opens its link. */
  readonly onCreated?: (driver: AgentDriver) => void;
  readonly loop: MachineLoop;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: Store;
  readonly link: ParentLinkComponents;
  readonly features: NodeFeatures;
  readonly openConnections: OpenConnections;
}

export interface AgentSettings extends ContainerBackendSettings {
  readonly profile: Profile;
  readonly software: string;
  readonly protocol: number;
  /** The private key of this node. */
  readonly keyPem: () => string;
  /** Called whenever the node's address is checked, because the parent may move. */
  readonly parentHost: () => string;
  /** Only on an orchestrator: the ports that it has claimed for publishing on this machine. */
  readonly publishedPorts?: ReadonlySet<number>;
  readonly onStreamRequest: (id: string) => void;
  readonly onFailure: (error: Error) => void;
}

export async function startAgent(
  components: AgentComponents,
  settings: AgentSettings,
): Promise<RunningAgent> {
  const { clock, features, logger, loop } = components;
  const images = new PulledImages(new FileStore(join(settings.machine.directory, 'images')));
  const cleaner = new ImageCleaner({ clock, images, logger }, settings.dockerHost);
  const runtimes = createRuntimes({ clock, images, loop }, settings);
  const detections = await Promise.all(
    runtimes.map(async (runtime) => ({ name: runtime.name, ...(await runtime.detect()) })),
  );
  for (const warning of warningsOf(detections)) logger.warn({}, warning);
  const removedOutputs = new FileRemovedOutputs(clock, join(settings.machine.directory, 'removed'));
  const connections = new AgentConnections(
    { ...components, logger: quietLogger(logger, clock) },
    {
      agent: () => driver.core,
      workloads: () => driver.workloads?.running ?? [],
      certificates: new HostCertificates((sealed) => openText(settings.keyPem(), sealed)),
      report: (peers) => driver.reportStatus({ peers }),
      peers: settings.profile,
      address: () => addressOf(settings),
    },
  );
  const migrations = new MigrationLoader(
    {
      clock,
      logger,
      connections: () => connections.opened(),
      vmRuntime: () => driver.runtime('vm'),
    },
    settings.machine.directory,
  );
  const driver: AgentDriver = await createDriver(
    {
      ...components,
      cleaner,
      images,
      migrations,
      removedOutputs,
      link: { ...components.link, uplink: connections.watch(components.link.uplink) },
      services: connections.support,
    },
    settings,
    runtimes,
    detections,
  );
  components.onCreated?.(driver);
  features.agentCreated(driver, {
    async removeExcept(kept) {
      const layers = removeLayersExcept(layersOf(settings.machine), kept);
      await Promise.all([layers, cleaner.removeExcept(kept)]);
    },
  });
  try {
    await connections.restore();
    await driver.start();
    features.agentStarted();
    await connections.start();
    cleaner.start();
  } catch (error) {
    cleaner.close();
    await removedOutputs.close();
    await driver.close().catch(() => undefined);
    throw error;
  }
  const layerCleanup = loop.add(createLayerCleanup(layersOf(settings.machine)));
  const outputs = { agent: driver, clock, removedOutputs };
  const logs = new NodeLogs(outputs);
  const loadCallHandlers = async () => [
    ...(await import('./call-handlers.ts')).createCallHandlers({
      connections,
      driver,
      logs,
      outputs,
    }),
    ...(await features.loadCallHandlers(driver)),
  ];
  let callHandlers: Promise<readonly NodeCallHandler[]> | undefined;
  const serveMigration: StreamHandler = (request) => {
    if (!(MIGRATION in request.headers)) return false;
    void migrations.load().then((loaded) => loaded.serve(request));
    return true;
  };
  return {
    runtimes: detections,
    ports: driver.ports,
    connectUser: connections.connectUser,
    callHandlers: () => {
      callHandlers ??= loadCallHandlers();
      return callHandlers;
    },
    serveTunnel: async (socket, head) => {
      const handlers = await features.loadStreamHandlers(driver);
      await connections.serve(socket, head, [...handlers, serveMigration]);
    },
    stop: () =>
      closeAll([
        () => cleaner.close(),
        layerCleanup.remove,
        () => logs.close(),
        () => migrations.close(),
        () => removedOutputs.close(),
        () => driver.close(),
        () => connections.stop(),
      ]),
  };
}

async function createDriver(
  {
    clock,
    logger,
    loop,
    store,
    link,
    features,
    cleaner,
    images,
    migrations,
    removedOutputs,
    services,
  }: AgentComponents & {
    readonly services: ServiceProxySupport;
    readonly cleaner: ImageCleaner;
    readonly images: PulledImages;
    readonly migrations: MigrationLoader;
    readonly removedOutputs: RemovedOutputs;
  },
  settings: AgentSettings,
  runtimes: readonly Runtime[],
  detections: readonly (Detection & Pick<Runtime, 'name'>)[],
): Promise<AgentDriver> {
  const { profile, machine, keyPem, software, protocol, onStreamRequest, onFailure } = settings;
  const { directory } = machine;
  const loadFile = profile.loadFrom && (await openLoadFile(logger, profile.loadFrom));
  const positionFile =
    profile.positionFrom && (await openPositionFile(logger, profile.positionFrom));
  const meter = new OsMeter({
    directory,
    load: profile.load,
    loadFile: loadFile || undefined,
    positionFile: positionFile || undefined,
  });
  const inventory = await meter.inventory();
  const findAddressProblem = await openAddressCheck(
    { store, listOwn: allAddresses, isLocalOnly: () => isParentOnLoopback(settings) },
    profile.address !== undefined,
  );
  const movedUsers = new MovedUsers();
  const driver: AgentDriver = new AgentDriver(
    {
      clock,
      loop,
      store,
      runtimes,
      meter,
      unlimitedRuntimes: detections.flatMap((one) => (one.lacksMemoryLimits ? one.name : [])),
      onStreamRequest,
      onFailure,
      logger: quietLogger(logger, clock),
      onImageRetention: (retentionMs) => cleaner.keepFor(retentionMs),
      openLatencyProbe: () => openProbe(logger),
      loadUserSockets,
      countConnections: async (listener) =>
        (await import('../../adapters/native/linux/open-connections.ts')).countConnections(
          listener,
        ),
      movedUsers,
      removedOutputs,
      services,
      migrate: async (...order) => (await migrations.load()).perform(...order),
      networkRules: new Nftables(machine.uid),
      findConfinementRemedy,
      loadDockerRules: () => loadDockerRules(machine.uid),
      loadFlows: async () => (await import('../../adapters/oci/networks/netfilter.ts')).kernelFlows,
      findAddressProblem,
      startNotes: new FileStartNotes(join(directory, 'starts.json'), software),
      leases: createLeaseFile(quietLogger(logger, clock), machine.uid),
      hostPorts: new OsHostPorts(),
      reservedPorts: () => listReservedPorts(profile, settings.publishedPorts),
      secrets: {
        open: (sealed) => openText(keyPem(), sealed),
        files: new TmpfsSecretFiles(machine.uid),
      },
      httpProbe,
      parent: link,
      featureHooks: features.createInstanceHooks({
        home: machine,
        assignments: () => driver.core.assignments,
        socketRoutes: [moveRoutes(movedUsers), lockRoutes(() => driver)],
      }),
      volumes: new FileVolumeFolders((path) => new FileStore(path), directory),
      devices: new OsDevices(profile.devices ?? []),
      createWorkloadDriver: (host) =>
        features.createWorkloadDriver(host, (home, createWasm) =>
          createRuntimes({ clock, images, loop }, settings, home, createWasm),
        ),
      contents: {
        store: new FileStore(join(directory, 'documents')),
        files: new FileNodeFiles(directory, new TmpfsSecretFiles(`${machine.uid}-node`)),
      },
    },
    {
      name: profile.name,
      software,
      protocol,
      architecture: inventory.architecture,
      runtimes: detections.flatMap(({ available, name }) => (available ? name : [])),
      lacksEngine: settings.containers === 'builtin',
      isUnisolated: detections.some(({ isUnisolated }) => isUnisolated),
      labels: labelsOf(profile, inventory),
      position: profile.position,
      total: {
        cpuMilli: Math.round((profile.cpu ?? inventory.cores) * 1000),
        memoryBytes: profile.memory ?? inventory.memoryBytes,
        diskBytes: inventory.diskBytes,
      },
      random: systemRandom,
      overload: profile.overload,
    },
    () => addressOf(settings),
  );
  return driver;
}

/**
 * Returns the node's labels. Those set by the operator override those detected from the machine.
 */
function labelsOf({ labels }: Profile, { gpu, os }: MachineInventory): Labels {
  return withChanges(gpu === null ? { os } : { os, gpu }, labels);
}

/**
 * Opens the file that supplies the node's load. The module is imported lazily, because only
 * experiments use it.
 */
async function openLoadFile(logger: Logger, path: string): Promise<LoadFile> {
  const { LoadFile } = await import('../../adapters/os-meter/load-file.ts');
  return new LoadFile(logger, path);
}

async function openPositionFile(logger: Logger, path: string): Promise<PositionFile> {
  const { PositionFile } = await import('../../adapters/os-meter/position-file.ts');
  return new PositionFile(logger, path);
}

/** Called for the first self-organising service, so that other nodes do not load the probe. */
async function openProbe(logger: Logger): Promise<LatencyProbe> {
  const { openLatencyProbe } = await import('../../services/self-organising/node/latency-probe.ts');
  const { detail, probe } = await openLatencyProbe();
  logger.info({ by: detail }, 'measuring the users of self-organising services');
  return probe;
}

async function loadDockerRules(node: string): Promise<DockerRules> {
  const { DockerFirewall } = await import('../../adapters/nftables/docker-firewall.ts');
  return new DockerFirewall(() => createHome(memoryFolders('firewall'), node));
}

async function loadUserSockets(): Promise<UserSockets> {
  return (await import('../../adapters/ebpf/user-sockets.ts')).linuxUserSockets;
}

/** Collects the runtimes' warnings, removing duplicates. */
export function warningsOf(runtimes: RunningAgent['runtimes']): readonly string[] {
  return [...new Set(runtimes.flatMap(({ warning }) => warning ?? []))];
}

/**
 * Creates the server for calls from the parent. `running` returns null while the node is still
 * starting.
 */
export function createNodeServer(running: () => RunningAgent | null): NodeServer {
  return new NodeServer({
    handlers: async () => {
      const agent = running();
      if (!agent) throw new CodedError('unavailable', 'the node is starting');
      return agent.callHandlers();
    },
    serveTunnel: (socket, head) => {
      const agent = running();
      if (agent) void agent.serveTunnel(socket, head);
      else socket.destroy();
    },
  });
}

interface RuntimeComponents {
  readonly loop: MachineLoop;
  readonly clock: Clock;
  /** Shared by tasks and instances, because they use the same images. */
  readonly images: PulledImages;
}

function createRuntimes(
  { clock, images, loop }: RuntimeComponents,
  settings: AgentSettings,
  home = settings.machine,
  createWasm = createWasmRuntime,
): readonly Runtime[] {
  const { profile } = settings;
  const { directory, uid: nodeUid } = home;
  const volumes = join(directory, 'volumes');
  const native = { nodeUid, volumes, isIsolationOptional: profile.isolation === 'optional' };
  return [
    createProcessRuntime({ clock }, { directory: join(directory, 'process'), ...native }),
    createPythonRuntime({ clock }, { directory: join(directory, 'python'), ...native }),
    createJavaScriptRuntime({ clock }, { directory: join(directory, 'javascript'), ...native }),
    createVmRuntime({ clock }, { directory: join(directory, 'vm'), ...native }),
    createWasm({ clock }, { directory: join(directory, 'wasm'), ...native }),
    createContainerRuntime(
      { clock, images, loop, listServers: () => listServers(settings) },
      settings,
      home,
    ),
  ];
}

/** The node's orchestrator, the parent of a site on this machine, and the proxies on the way. */
function listServers({ parentHost, profile: { parent } }: AgentSettings): string[] {
  const urls = [parent?.url, parent?.broker].flatMap((url) => (url ? new URL(url) : []));
  const servers = [{ host: withoutBrackets(parentHost()), port: 0 }];
  for (const url of urls)
    servers.push({ host: withoutBrackets(url.hostname), port: Number(url.port || 443) });
  return servers.flatMap((server) => [server.host, findProxyHost(server) ?? []].flat());
}

function findProxyHost(server: HostAndPort): string | undefined {
  try {
    return findProxy('https', server)?.host;
  } catch {
    return undefined; // The link reports an invalid proxy, and containers must start regardless.
  }
}

/**
 * The address of this machine for clients that can reach the parent. Loopback if the parent is on
 * this machine.
 */
function addressOf(settings: AgentSettings): string {
  const { parentHost, profile } = settings;
  if (profile.address !== undefined) return profile.address;
  return isParentOnLoopback(settings) ? '127.0.0.1' : ownAddress(withoutBrackets(parentHost()));
}

function isParentOnLoopback({ parentHost }: AgentSettings): boolean {
  const host = withoutBrackets(parentHost());
  return host === 'localhost' || host.startsWith('127.') || host === '::1';
}
