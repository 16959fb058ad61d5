/** The files of a node for its cluster, and its requests to found or join the cluster. */
import { CodedError } from '../../core/model/errors.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import type { ClusterPart } from '../../features/micro-clouds/core/node-part.ts';
import type { ClusterFiles, JoiningPart } from '../../features/micro-clouds/node/cluster-folder.ts';
import type { FormationWorld } from './formation-world.ts';
import { FormedGroup } from './formed-group.ts';
import { HOME } from './home.ts';
import type { NodeProcess } from './node-process.ts';
import type { PoolMachine, SimulatedProfile } from './pool-machine.ts';
import { AgentDocuments } from './simulated-agent.ts';

export class SimulatedClusterFiles implements ClusterFiles<SimulatedProfile> {
  readonly #world: FormationWorld;
  readonly #machine: PoolMachine;
  readonly #process: NodeProcess;

  constructor(world: FormationWorld, machine: PoolMachine, process: NodeProcess) {
    this.#world = world;
    this.#machine = machine;
    this.#process = process;
  }

  newProfile(): SimulatedProfile {
    const { labels, name } = this.#machine;
    return { uid: this.#world.newId(name), name, labels, orchestrates: false, parent: null };
  }

  async readProfile(): Promise<SimulatedProfile | null> {
    return this.#machine.profile;
  }

  async writeProfile(profile: SimulatedProfile): Promise<void> {
    await this.#process.pause(this.#world.knobs.syncMs);
    this.#machine.profile = profile;
  }

  async remove(): Promise<void> {
    await this.#process.pause(this.#world.knobs.syncMs);
    this.#machine.profile = this.#machine.folder = null;
  }

  async found(profile: SimulatedProfile, { formation }: ClusterPart): Promise<SimulatedProfile> {
    const world = this.#world;
    const { name: node } = this.#machine;
    const url = urlOf(node);
    const founder = { id: profile.uid, name: profile.name, url, role: 'voter' } as const;
    this.#machine.folder ??= {
      group: new FormedGroup(world, formation.cluster, founder),
      documents: new AgentDocuments(),
      holdsAuthority: true,
    };
    const { authority, key } = this.#machine.folder.group;
    world.monitor.founded(node, key, formation);
    await this.#process.request(() => world.home.process, {
      type: 'foundCluster',
      node,
      number: formation.firstNumber,
      url,
      caFingerprint: authority,
      publicKeyFingerprint: key,
    });
    return { ...profile, parent: { url: urlOf(HOME) } };
  }

  async joinAsVoter(profile: SimulatedProfile, part: JoiningPart): Promise<SimulatedProfile> {
    const { name, uid: id } = profile;
    const url = urlOf(this.#machine.name);
    await this.#join(part, {
      type: 'registerReplica',
      id,
      name,
      url,
      role: 'voter',
      works: true,
      ...this.#credentials,
    });
    return { ...profile, group: { name: part.formation.cluster } };
  }

  async joinAsWorker(profile: SimulatedProfile, part: JoiningPart): Promise<SimulatedProfile> {
    await this.#join(part, {
      type: 'registerChild',
      kind: 'node',
      name: profile.name,
      ...this.#credentials,
    });
    return { ...profile, parent: { url: part.meetingPoint.url } };
  }

  /** A cluster admits its members by their keys, without a token. */
  get #credentials() {
    return { publicKeyFingerprint: this.#machine.name, tokenId: '', secretHash: '' };
  }

  async #join({ formation, meetingPoint }: JoiningPart, request: ClientRequest): Promise<void> {
    const { caFingerprint, url } = meetingPoint;
    const group = this.#world.groupAt(url, caFingerprint);
    if (!group) {
      await this.#process.pause(1_000);
      throw new CodedError('unreachable', url);
    }
    this.#machine.folder ??= { group, documents: new AgentDocuments(), holdsAuthority: false };
    this.#world.monitor.joined(this.#machine.name, formation);
    await this.#process.request(() => group.leader, request);
  }
}

export function urlOf(machine: string): string {
  return `https://${machine}:7443`;
}
