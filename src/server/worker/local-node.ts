/**
 * The node in the process of an orchestrator's replica. Its uplink stays within the process while
 * this replica serves children. Otherwise it dials another replica like any node
 * (drivers/replica/local-parent.ts).
 */

import { randomBytes } from 'node:crypto';
import { type Duplex, duplexPair } from 'node:stream';
import type { MemoryDownlink } from '../../adapters/memory/uplink.ts';
import { MqttUplink } from '../../adapters/mqtt/uplink.ts';
import { publicKeyOf } from '../../adapters/tls/child-sealer.ts';
import { dialOptions } from '../../adapters/tls/dial.ts';
import type { MachineLoop } from '../../async/machine-loop.ts';
import { Addresses } from '../../core/base/addresses.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import { closeAll } from '../../drivers/close-all.ts';
import type { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import { parentOfLocalNode } from '../../drivers/replica/local-parent.ts';
import { SwitchingUplink } from '../../drivers/replica/switching-uplink.ts';
import { SealingUplink } from '../../drivers/secrets/sealing-uplink.ts';
import { NODE_FEATURES } from '../../features/node.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';
import type { Uplink } from '../../ports/uplink.ts';
import { requestTo } from '../membership.ts';
import { ensureLocalMember, type FirstStartComponents } from '../orchestrator/first-start.ts';
import type { ReplicaEvents } from '../orchestrator/replica-events.ts';
import type { ReplicaFeatures } from '../orchestrator/replica-feature.ts';
import { systemRandom } from '../random.ts';
import type { ReplicaIdentity } from '../replica/replica-identity.ts';
import type { ReplicatedGroup } from '../replica/replicated-group.ts';
import type { Subsystem } from '../subsystem.ts';
import { isAnyAddress, parseListen } from '../up/listen.ts';
import type { Profile } from '../up/profile.ts';
import type { NodeSettings } from '../up/run-node.ts';
import { createNodeServer, type RunningAgent, startAgent } from './agent.ts';
import { NodeFeatures } from './node-feature.ts';

export interface LocalNodeComponents extends FirstStartComponents {
  readonly loop: MachineLoop;
  readonly clock: Clock;
  readonly core: Pick<Orchestrator, 'leads' | 'state'>;
  readonly claims: { readonly ports: ReadonlySet<number> };
  readonly logger: Logger;
  readonly identity: ReplicaIdentity;
  readonly group: ReplicatedGroup;
  readonly events: ReplicaEvents;
  readonly localDownlink: MemoryDownlink;
  readonly driver: OrchestratorDriver;
  readonly features: Pick<ReplicaFeatures, 'get'>;
  /** The port that the orchestrator listens on, which the system chooses for `--listen HOST:0`. */
  readonly ownPort: () => number;
}

export class LocalNode implements Subsystem {
  readonly name: string;
  /**
   * The node's call server. This replica calls it directly, and other replicas over connections
   * that they have opened.
   */
  readonly server = createNodeServer(() => this.#agent);
  #setPorts: (ports: RunningAgent['ports']) => void = () => undefined;
  /** Resolves when the agent has restored its instances, and so knows which ports they need. */
  readonly ports = new Promise<RunningAgent['ports']>((resolve) => {
    this.#setPorts = resolve;
  });
  readonly #components: LocalNodeComponents;
  readonly #init: NodeSettings;
  readonly #uplink = new SwitchingUplink();
  readonly #localUplink: Uplink;
  #remote: { readonly url: string; readonly uplink: MqttUplink } | null = null;
  #agent: RunningAgent | null = null;
  #features: NodeFeatures | null = null;

  constructor(components: LocalNodeComponents, init: NodeSettings) {
    this.#components = components;
    this.#init = init;
    this.name = init.profile.name;
    this.#localUplink = components.localDownlink.uplink(this.name);
  }

  get runtimes(): RunningAgent['runtimes'] {
    return this.#agent?.runtimes ?? [];
  }

  readonly connectUser: RunningAgent['connectUser'] = (instance, port) =>
    this.#agent?.connectUser(instance, port) ?? null;

  /** Connects to `server` within the process, which needs no session. */
  readonly dial = async (): Promise<Duplex> => {
    const [near, far] = duplexPair();
    near.once('close', () => far.destroy());
    far.once('close', () => near.destroy());
    this.server.serve(far);
    return near;
  };

  async start(): Promise<void> {
    const { clock, core, driver, events } = this.#components;
    const { group, identity, logger, loop, store } = this.#components;
    const keyPem = () => identity.node.keyPem;
    const urls = () => [this.#parentUrl, ...group.otherVoters.map((voter) => group.dialUrl(voter))];
    const request = requestTo(urls, () => identity.node);
    const endpoint = () => ({ urls: urls(), identity: identity.node });
    const role = { type: 'replica', driver, events, features: this.#components.features } as const;
    const features = new NodeFeatures(
      { clock, logger, loop, keyPem, request, endpoint, role },
      NODE_FEATURES,
      this.#init,
    );
    this.#features = features;
    if (core.leads) await ensureLocalMember(this.#components, this.name);
    events.on('groupChanged', () => this.#followGroup());
    events.on('keyRotated', () => this.#uplink.reopen('the key has been rotated'));
    this.#followGroup();
    this.#agent = await startAgent(
      {
        clock,
        logger,
        loop,
        store,
        features,
        openConnections: async (components) => {
          const { NodeConnections } = await import(
            '../../services/connections/node/node-connections.ts'
          );
          const { dialTunnel } = await import('../../services/connections/node/dial-tunnel.ts');
          return new NodeConnections({
            ...components,
            openTunnel: () => dialTunnel(this.#parentUrl, identity.node),
            identity: () => identity.node,
          });
        },
        link: {
          uplink: features.wrapUplink(
            new SealingUplink(this.#uplink, { publicKey: () => publicKeyOf(keyPem()) }),
          ),
          newSessionId: () => randomBytes(9).toString('base64url'),
          roundTripMs: () => (this.#remote ? this.#remote.uplink.roundTripMs : 0),
        },
      },
      {
        ...this.#init,
        keyPem,
        parentHost: () => parentHostOf(this.#init.profile),
        publishedPorts: this.#components.claims.ports,
        onStreamRequest: (id) => void this.#dialBack(id),
      },
    );
    this.#setPorts(this.#agent.ports);
  }

  async stop(): Promise<void> {
    await closeAll([
      () => this.#agent?.stop(),
      () => this.#features?.stop(),
      () => this.server.close(),
    ]);
  }

  #followGroup(): void {
    const { core, group } = this.#components;
    const { uid: self, leadership = 'standing' } = this.#init.profile;
    const { leader } = group;
    const parent = parentOfLocalNode(leadership, { self, leads: core.leads, leader, group });
    if (parent === null) return; // instances keep running until a replica is known
    if (parent.id === self) {
      this.#remote = null;
      this.#uplink.switchTo(this.#localUplink, 'switched to its own replica');
      return;
    }
    const url = group.dialUrl(parent);
    if (this.#remote?.url !== url) this.#remote = { url, uplink: this.#createUplink(url) };
    this.#uplink.switchTo(this.#remote.uplink, `switched to ${parent.name}`);
  }

  /**
   * The URL of the replica that serves this node. It is a TLS URL even if that replica is in this
   * process.
   */
  get #parentUrl(): string {
    const { host } = parseListen(this.#init.profile.listen);
    const port = this.#components.ownPort();
    return this.#remote?.url ?? `https://${isAnyAddress(host) ? '127.0.0.1' : host}:${port}`;
  }

  async #dialBack(stream: string): Promise<void> {
    const { logger, identity } = this.#components;
    try {
      const { dialBack } = await import('../../adapters/streams/dial-back.ts');
      this.server.serve(await dialBack(this.#parentUrl, stream, dialOptions(identity.node)));
    } catch (error) {
      logger.warn({ problem: String(error) }, 'no stream to the orchestrator');
    }
  }

  #createUplink(url: string): MqttUplink {
    const { clock, logger, identity } = this.#components;
    return new MqttUplink(
      { clock, warn: (message, details) => logger.warn(details, message) },
      {
        addresses: new Addresses({ configured: url, random: systemRandom }),
        name: this.name,
        tls: () => dialOptions(identity.node),
      },
    );
  }
}

/**
 * Returns the host used to select this machine's address, which is the one that faces that host.
 * Empty if any address will do.
 */
function parentHostOf({ parent, listen }: Profile): string {
  if (parent) return new URL(parent.url).hostname;
  const { host } = parseListen(listen);
  return isAnyAddress(host) ? '' : host;
}
