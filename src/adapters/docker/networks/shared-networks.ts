/**
 * Runs containers in the network namespace of another service's container, their owner
 * (`networkOf`). That namespace loses its interfaces when the owner exits, and the engine does not
 * move the other containers to the owner's next one.
 *
 *  - docker/follow-network-owner: A container whose owner has exited is restarted once the owner's
 *    service has a running container again. It keeps running until then, so that a slow update of
 *    the owner does not count as repeated failures.
 *  - docker/no-borrowed-access: A container shares a network only if its own spec requests the host
 *    access of that network.
 */
import * as z from 'zod/mini';
import { describeHostAccess, hostAccessOfNetwork } from '../../../core/access/host-access.ts';
import { fullName, namespaceOf } from '../../../core/base/namespaces.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { RuntimeExit } from '../../../ports/runtime.ts';
import type { ContainerSpec } from '../../shared/containers/container-settings.ts';
import { levelOfUser, type NetworkMember } from '../../shared/networks/network-members.ts';
import {
  type ContainerLabels,
  INSTANCE_LABEL,
  type NetworkAttachment,
  NODE_LABEL,
} from '../container-config.ts';
import { runs } from '../container-exit.ts';
import type { ContainerInstances } from '../container-instances.ts';
import type { EngineApi } from '../engine/engine-api.ts';
import type { ListedContainer } from '../engine/engine-schemas.ts';
import type { InstanceQueue } from '../instance-queue.ts';

const SHARING_LABEL = 'tendril.network-sharing';
const sharingSchema = z.object({
  /** The container's service with its level, such as `vpn.shop.1`. Absent for a task. */
  service: z.optional(z.string()),
  /** Describes the host access of the container's networks. */
  access: z.array(z.string()),
  isOnHostNetwork: z.boolean(),
  /** Set for a container with `networkOf`. */
  owner: z.optional(z.object({ service: z.string(), containerId: z.string() })),
  graceMs: z.number(),
});
type Sharing = z.output<typeof sharingSchema>;

export interface SharedNetworksComponents {
  readonly engine: EngineApi;
  readonly instances: ContainerInstances;
  readonly queue: InstanceQueue;
  readonly keepOutput: (id: string) => Promise<void>;
}

const OWNER_REPLACED: RuntimeExit = {
  exitCode: null,
  reason: 'stopped, because the container whose network it shares was restarted or replaced',
};

export class SharedNetworks {
  readonly #components: SharedNetworksComponents;
  readonly #node: string;
  /** The instances with `networkOf`, and the start time of the owner that each has joined. */
  readonly #joined = new Map<string, string | undefined>();

  constructor(components: SharedNetworksComponents, node: string) {
    this.#components = components;
    this.#node = node;
  }

  /** Finds the container whose network the instance shares. Rejects if there is none. */
  async attach(user: NetworkMember, spec: ContainerSpec, name: string): Promise<NetworkAttachment> {
    const { id, service } = user.assignment;
    const level = levelOfUser(user);
    const wanted = `${fullName(name, namespaceOf(service))}.${level}`;
    const listed = await this.#list();
    const owner = this.#findOwner(listed, wanted, id);
    const running = owner && (await this.#components.engine.inspectContainer(owner.Id));
    if (!running || !runs(running.State.Status))
      throw new CodedError(
        'runtime_failed',
        `service ${name}, whose network it shares, has no running container on this node`,
      );
    requireSameAccess(name, sharingOf(running.Config.Labels), spec);
    this.#joined.set(id, running.State.StartedAt);
    const labels = sharingLabels(user, spec, { service: wanted, containerId: running.Id });
    return { mode: `container:${running.Id}`, networks: [], labels };
  }

  /** Notes a container that an earlier run of this program has created. */
  adopt(id: string, labels: ContainerLabels): void {
    if (sharingOf(labels)?.owner && !this.#joined.has(id)) this.#joined.set(id, undefined);
  }

  forget(id: string): void {
    this.#joined.delete(id);
  }

  /**
   * Stops the containers that have lost their network and can get a new one, and reports their
   * exits, so that the agent restarts them (docker/follow-network-owner). Call this after any start
   * or stop. Never rejects: the next call tries again.
   */
  async followOwners(): Promise<void> {
    const { queue } = this.#components;
    const follow = (id: string) => queue.run(id, () => this.#follow(id)).catch(() => undefined);
    await Promise.all([...this.#joined.keys()].map(follow));
  }

  /** Call this before removing a container. Podman refuses while others share its network. */
  async releaseOwner(container: string): Promise<void> {
    const { engine, instances, queue } = this.#components;
    if (this.#joined.size === 0 || !(await engine.version()).isPodman) return;
    const owner = await engine.inspectContainer(container);
    for (const { Id, Labels } of owner ? await this.#list() : []) {
      const sharing = sharingOf(Labels);
      const id = Labels?.[INSTANCE_LABEL] ?? '';
      if (!sharing?.owner || sharing.owner.containerId !== owner?.Id) continue;
      await queue.run(id, async () => {
        if (instances.get(id)?.containerId === Id)
          await instances.interrupt(id, sharing.graceMs, OWNER_REPLACED);
        await this.releaseOwner(Id);
        await this.#components.keepOutput(id);
        await engine.removeContainer(Id);
      });
    }
  }

  async #follow(id: string): Promise<void> {
    const { engine, instances } = this.#components;
    const instance = instances.get(id);
    if (instance?.phase !== 'running') return;
    const own = await engine.inspectContainer(instance.containerId);
    const sharing = own && sharingOf(own.Config.Labels);
    if (!own || !sharing?.owner) return;
    const { State: owner } = (await engine.inspectContainer(sharing.owner.containerId)) ?? {};
    if (owner && runs(owner.Status)) {
      // Times are compared only for an adopted container, because the clock may have been set back.
      const joined = this.#joined.get(id);
      const isEarlier = Date.parse(owner.StartedAt) <= Date.parse(own.State.StartedAt);
      if (joined === undefined ? isEarlier : joined === owner.StartedAt) return;
    } else if (!this.#findOwner(await this.#list(), sharing.owner.service, id)) return;
    await instances.interrupt(id, sharing.graceMs, OWNER_REPLACED);
  }

  /** Prefers the newest instance, which will outlast the others during an update. */
  #findOwner(
    listed: readonly ListedContainer[],
    service: string,
    userId: string,
  ): ListedContainer | undefined {
    const idOf = ({ Labels }: ListedContainer) => Labels?.[INSTANCE_LABEL] ?? '';
    const numberOf = (one: ListedContainer) => Number(/\D(\d+)$/.exec(idOf(one))?.[1]);
    return listed
      .filter((one) => sharingOf(one.Labels)?.service === service && idOf(one) !== userId)
      .filter((one) => this.#components.instances.get(idOf(one))?.phase === 'running')
      .sort((a, b) => numberOf(b) - numberOf(a))[0];
  }

  #list(): Promise<readonly ListedContainer[]> {
    return this.#components.engine.listContainers(`${NODE_LABEL}=${this.#node}`);
  }
}

/** Every container gets this label, because any service can become an owner later. */
export function sharingLabels(
  user: NetworkMember,
  spec: ContainerSpec,
  owner?: Sharing['owner'],
): Record<string, string> {
  const sharing: Sharing = {
    service:
      user.note === undefined ? `${user.assignment.service}.${levelOfUser(user)}` : undefined,
    access: networkAccessOf(spec),
    isOnHostNetwork: spec.hostNetwork === true,
    owner,
    graceMs: spec.stopGrace,
  };
  return { [SHARING_LABEL]: JSON.stringify(sharing) };
}

function sharingOf(labels: ContainerLabels): Sharing | undefined {
  return sharingSchema.safeParse(parseJson(labels?.[SHARING_LABEL] ?? '')).data;
}

/** Omits subnets: they affect the node's routes, but give a container no access. */
function networkAccessOf({ networks = [] }: ContainerSpec): string[] {
  const access = networks.flatMap(hostAccessOfNetwork).filter(({ kind }) => kind !== 'subnets');
  return access.map(describeHostAccess);
}

/** docker/no-borrowed-access */
function requireSameAccess(name: string, owner: Sharing | undefined, spec: ContainerSpec): void {
  if (owner === undefined || owner.isOnHostNetwork)
    throw new CodedError(
      'runtime_failed',
      `service ${name} has the network of the node; replace networkOf with hostNetwork: true`,
    );
  const lacking = owner.access.find((one) => !networkAccessOf(spec).includes(one));
  if (lacking !== undefined)
    throw new CodedError(
      'runtime_failed',
      `service ${name} uses ${lacking}; to share its network, list the same networks beside networkOf`,
    );
}
