/** Starts a worker from its subsystems (ADR 0002). It must stay small (ADR 0003). */

import { publicKeyOf } from '../../adapters/tls/child-sealer.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import type { AgentDriver } from '../../drivers/agent/agent-driver.ts';
import { closeAll } from '../../drivers/close-all.ts';
import { PackingUplink } from '../../drivers/packing/packing-uplink.ts';
import type { ParentLinkComponents } from '../../drivers/parent-link.ts';
import { SealingUplink } from '../../drivers/secrets/sealing-uplink.ts';
import { NODE_FEATURES } from '../../features/node.ts';
import { openMembership, type ParentMembership } from '../membership.ts';
import { type Subsystem, startSubsystems } from '../subsystem.ts';
import type { NodeComponents, NodeParts, NodeSettings } from '../up/run-node.ts';
import { observeRefusals, type RefusalAwareUplink } from '../up/up-refusal.ts';
import { createNodeServer, type RunningAgent, startAgent } from './agent.ts';
import { NodeFeatures } from './node-feature.ts';

export async function startWorker(
  components: NodeComponents,
  settings: NodeSettings,
): Promise<Omit<NodeParts, 'api'>> {
  const { name, parent } = settings.profile;
  if (!parent)
    throw new CodedError(
      'data_dir_corrupt',
      'this worker has no record of the orchestrator that it joined',
    );
  const givenUrl = settings.givenUrls.parent;
  const membership = await openMembership(components, {
    name,
    parent,
    givenUrl,
    machine: settings.profile,
  });
  const worker = await runWorker({ ...components, membership }, settings);
  return { ...worker, stop: () => closeAll([worker.stop, () => membership.close()]) };
}

/** Starts the worker. The caller is responsible for closing the membership. */
export async function runWorker(
  components: NodeComponents & { readonly membership: ParentMembership },
  settings: NodeSettings,
): Promise<Omit<NodeParts, 'api'>> {
  const { clock, logger, loop, membership } = components;
  const { endpoint, request } = membership;
  const keyPem = () => membership.identity.keyPem;
  const link = membership.openLink();
  const features = new NodeFeatures(
    { clock, logger, loop, keyPem, request, endpoint, role: { type: 'worker', membership } },
    NODE_FEATURES,
    settings,
  );
  const packing = new PackingUplink(link.uplink, () => agent.specs);
  const sealing = new SealingUplink(packing, { publicKey: () => publicKeyOf(keyPem()) });
  const uplink = observeRefusals(
    components,
    features.wrapUplink(sealing),
    settings.onRefusalChanged,
  );
  const agent: WorkerAgent = new WorkerAgent({ ...components, features, link, uplink }, settings);
  const stop = await startSubsystems([features, agent]);
  return { runtimes: agent.runtimes, isRefused: await uplink.isRefused(), stop };
}

interface WorkerAgentComponents extends NodeComponents {
  readonly membership: ParentMembership;
  readonly features: NodeFeatures;
  readonly link: ParentLinkComponents;
  readonly uplink: RefusalAwareUplink;
}

class WorkerAgent implements Subsystem {
  readonly #components: WorkerAgentComponents;
  readonly #settings: NodeSettings;
  #agent: RunningAgent | null = null;
  #driver: AgentDriver | null = null;
  readonly #server = createNodeServer(() => this.#agent);

  constructor(components: WorkerAgentComponents, settings: NodeSettings) {
    this.#components = components;
    this.#settings = settings;
  }

  get runtimes(): RunningAgent['runtimes'] {
    return this.#agent?.runtimes ?? [];
  }

  get specs(): readonly ServiceSpec[] {
    return this.#driver?.core.assignments.map(({ spec }) => spec) ?? [];
  }

  async start(): Promise<void> {
    const { features, link, membership, uplink, clock, logger, loop, store } = this.#components;
    this.#agent = await startAgent(
      {
        clock,
        logger,
        loop,
        store,
        link: { ...link, uplink: uplink.uplink },
        features,
        onCreated: (driver) => {
          this.#driver = driver;
        },
        openConnections: async (components) => {
          const { NodeConnections } = await import(
            '../../services/connections/node/node-connections.ts'
          ); // few workers need it
          return new NodeConnections({
            ...components,
            openTunnel: () => membership.openTunnel(),
            identity: () => membership.identity,
          });
        },
      },
      {
        keyPem: () => membership.identity.keyPem,
        ...this.#settings,
        parentHost: () => new URL(membership.parentUrl()).hostname,
        onStreamRequest: (id) => void this.#dialBack(id),
      },
    );
  }

  async stop(): Promise<void> {
    await closeAll([() => this.#agent?.stop(), () => this.#server.close()]);
  }

  async #dialBack(stream: string): Promise<void> {
    const { membership, logger } = this.#components;
    try {
      this.#server.serve(await membership.dialBack(stream));
    } catch (error) {
      logger.warn({ problem: String(error) }, 'no stream to the orchestrator');
    }
  }
}
