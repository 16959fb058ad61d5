/**
 * Takes a group of replicas from data format 4 to format 5, which only a group's only voter can
 * convert (conversion/one-replica). The other voters become learners until that voter has passed or
 * failed its trial. A learner keeps its node, whose data a removal would give up.
 *
 * After that, each replica is upgraded as usual. It receives the converted log during its trial,
 * and the leader promotes it afterwards.
 *
 *  - upgrade/record-before-demoting: A voter is demoted only after a backup, and after the log has
 *    a record of it. Every run gives the recorded voters their role back.
 *  - upgrade/demote-offline-first: Voters are demoted one at a time, the offline ones first.
 *    Otherwise the remaining voters could lack a majority.
 */
import type { ClusterPath } from '../../../cli/context/cluster-path.ts';
import { isName } from '../../../core/base/ids.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { MachineHold } from '../../../core/model/rollouts/maintenance.ts';
import type { ReplicaView } from '../../../core/model/views/replicas.ts';
import { isOutage } from '../../../services/maintenance/cli/fleet-maintenance.ts';
import type { UpgradeOutcome } from '../core/node-upgrade.ts';
import type { NodeToUpgrade } from '../core/schedule.ts';
import type { OrderedPackage } from '../core/schema.ts';
import type { UpgradeClient } from './upgrade-client.ts';

export interface GroupConversionComponents {
  readonly client: Omit<UpgradeClient, 'members' | 'expectRestart'>;
  /** With a hold, the node only downloads the package, or ends a trial that it has begun. */
  readonly upgrade: (node: NodeToUpgrade, hold: MachineHold | undefined) => Promise<UpgradeOutcome>;
  readonly backUp: (cluster: ClusterPath) => Promise<void>;
  readonly sleep: (ms: number) => Promise<void>;
}

/** Why no further replica of a group may restart. */
export interface GroupObstacle {
  readonly outcome: UpgradeOutcome;
  /** The replica that has this outcome. Undefined if it applies to the whole group. */
  readonly replica?: string;
}

const UNTIL_CONVERTED: MachineHold = { reason: 'waiting for the other replicas' };
const POLL_MS = 250;
/** A demotion takes one commit, and at most one election. */
const DEMOTION_MS = 30_000;
const IN_ETCD = 'its log is in etcd and has data format 4; first remove all replicas but one';

function hasFormat4(version: string): boolean {
  return version.startsWith('0.1.');
}

export class GroupConversion {
  readonly #components: GroupConversionComponents;
  readonly #ordered: OrderedPackage;

  constructor(components: GroupConversionComponents, ordered: OrderedPackage) {
    this.#components = components;
    this.#ordered = ordered;
  }

  /** Whether the replica responds, and needs a conversion to run the package. */
  async isLeftBehind(cluster: ClusterPath, name: string): Promise<boolean> {
    if (hasFormat4(this.#ordered.version)) return false;
    try {
      const order = { ...this.#ordered, step: 'report' } as const;
      return hasFormat4((await this.#components.client.send(cluster, name, order)).version);
    } catch (error) {
      if (error instanceof CodedError) return false;
      throw error;
    }
  }

  /** Resolves with null if the group needs no conversion, or no longer. */
  async convert(cluster: ClusterPath): Promise<GroupObstacle | null> {
    const obstacle = await this.#convertVoter(cluster).catch(toObstacle);
    const unrestored = await this.#restoreVoters(cluster).then(() => null, toObstacle);
    return obstacle?.outcome.type === 'failed' ? obstacle : (unrestored ?? obstacle);
  }

  async #convertVoter(cluster: ClusterPath): Promise<GroupObstacle | null> {
    const { backUp, client, upgrade } = this.#components;
    const replicas = await this.#listReplicas(cluster);
    const kept = chooseVoter(replicas);
    const node = { cluster, name: kept.name, isReplica: true };
    const report = () => client.send(cluster, kept.name, { ...this.#ordered, step: 'report' });
    // The trial of an interrupted run has to end first, because its failure would undo any change.
    if (['restarting', 'starting', 'trial'].includes((await report()).phase)) {
      const outcome = await upgrade(node, UNTIL_CONVERTED);
      if (outcome.type === 'failed') return { outcome, replica: kept.name };
    }
    if (!hasFormat4((await report()).version) || hasFormat4(this.#ordered.version)) return null;
    if (replicas.some(({ connected }) => connected === null))
      return { outcome: { type: 'passedOver', reason: IN_ETCD } };
    const obstacle = await this.#stage(cluster, replicas);
    if (obstacle) return obstacle;
    if (replicas.some(({ id, wanted }) => id !== kept.id && wanted === 'voter'))
      await backUp(cluster).catch(explainFormedCluster);
    await this.#demoteOthers(cluster, kept);
    const outcome = await upgrade(node, undefined);
    if (outcome.type === 'failed') return { outcome, replica: kept.name };
    return outcome.type === 'staged' || outcome.type === 'passedOver' ? { outcome } : null;
  }

  /** A replica that cannot get the package would be cut off from its group by the conversion. */
  async #stage(cluster: ClusterPath, replicas: readonly ReplicaView[]) {
    let held: GroupObstacle | null = null;
    for (const { name } of replicas.filter(({ connected }) => connected)) {
      const node = { cluster, name, isReplica: true };
      const outcome = await this.#components.upgrade(node, UNTIL_CONVERTED);
      if (outcome.type === 'failed') return { outcome, replica: name };
      if (outcome.type === 'passedOver')
        return { outcome: { ...outcome, reason: `its replica ${name} cannot be upgraded` } };
      if (outcome.type === 'staged' && outcome.hold !== UNTIL_CONVERTED) held = { outcome };
    }
    return held;
  }

  async #demoteOthers(cluster: ClusterPath, kept: ReplicaView): Promise<void> {
    const { client } = this.#components;
    const others = (await this.#listReplicas(cluster)).filter(({ id }) => id !== kept.id);
    const voters = others.filter(({ wanted }) => wanted === 'voter');
    const recorded = new Set(await client.readFormerVoters(cluster));
    for (const { id } of voters) recorded.add(id);
    if (voters.length > 0) await client.writeFormerVoters(cluster, [...recorded]);
    for (const replica of others.toSorted((a, b) => Number(a.connected) - Number(b.connected))) {
      if (replica.wanted === 'voter') await client.setRole(cluster, replica.name, 'learner');
      await this.#awaitDemotion(cluster, [replica]);
    }
    await this.#awaitDemotion(cluster, others);
  }

  async #awaitDemotion(cluster: ClusterPath, demoted: readonly ReplicaView[]): Promise<void> {
    const isVoting = ({ id, role, wanted }: ReplicaView) =>
      demoted.some((one) => one.id === id) && (role === 'voter' || wanted === 'voter');
    for (let waitedMs = 0; waitedMs < DEMOTION_MS; waitedMs += POLL_MS) {
      const replicas = await this.#listReplicas(cluster).catch((error: unknown) => {
        if (!isOutage(error)) throw error;
      });
      if (replicas && !replicas.some(isVoting)) return;
      await this.#components.sleep(POLL_MS);
    }
    throw new CodedError('conflict', 'its other voters do not become learners');
  }

  async #restoreVoters(cluster: ClusterPath): Promise<void> {
    const { client } = this.#components;
    const ids = await client.readFormerVoters(cluster);
    if (ids.length === 0) return;
    for (const { id, name } of await this.#listReplicas(cluster))
      if (ids.includes(id)) await client.setRole(cluster, name, 'voter');
    await client.deleteFormerVoters(cluster);
  }

  /** The names become segments of URLs, so a site must not be able to choose `..`. */
  async #listReplicas(cluster: ClusterPath): Promise<ReplicaView[]> {
    return (await this.#components.client.replicas(cluster)).filter(({ name }) => isName(name));
  }
}

/** Prefers the leader, and then the replica with the link to the parent, so that neither moves. */
function chooseVoter(replicas: readonly ReplicaView[]): ReplicaView {
  const voters = replicas.filter(
    ({ connected, role, wanted }) => role === 'voter' && wanted === 'voter' && connected !== false,
  );
  const voter = voters.find(({ leads }) => leads) ?? voters.find(({ self }) => self) ?? voters[0];
  if (!voter) throw new CodedError('no_quorum');
  return voter;
}

/** Its topology would undo each demotion. Release 0.1.0 reveals such a cluster only this way. */
function explainFormedCluster(error: unknown): never {
  if (!(error instanceof CodedError && error.message.includes('a formed cluster'))) throw error;
  throw new CodedError(
    'conflict',
    'set voters: 1 in its topology, with the rolling strategy, until this cluster is upgraded',
  );
}

function toObstacle(error: unknown): GroupObstacle {
  if (!(error instanceof CodedError)) throw error;
  return { outcome: { type: isOutage(error) ? 'passedOver' : 'failed', reason: error.message } };
}
