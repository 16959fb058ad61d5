/**
 * The process of a node with a home. It carries out what features/micro-clouds/core/node-life.ts
 * decides, in the same steps as features/micro-clouds/node/pool-node.ts and
 * features/micro-clouds/node/cluster-folder.ts. It can be killed between any two.
 */
import { integerBetween } from '../../core/base/prng.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import type { RequestAnswer } from '../../core/orchestrator/state/changes.ts';
import {
  NodeLife,
  type NodeLifeEffect,
  type NodeLifeInput,
} from '../../features/micro-clouds/core/node-life.ts';
import type { ClusterPart, NodePart } from '../../features/micro-clouds/core/node-part.ts';
import type { FormationWorld } from './formation-world.ts';
import { FormedGroup } from './formed-group.ts';
import type { PoolMachine, SimulatedFolder } from './pool-machine.ts';
import { AgentDocuments, SimulatedAgent } from './simulated-agent.ts';

/** Null: no answer. */
type Answer = RequestAnswer | null;

export class NodeProcess {
  readonly #world: FormationWorld;
  readonly #machine: PoolMachine;
  readonly #life: NodeLife;
  #agent: SimulatedAgent | null = null;
  /** What runs now. Null during a change. */
  #part: NodePart | null = null;
  #isOver = false;
  #hasStarted = false;
  /**
   * Changes of the folder of the cluster, one after the other. Each calls back when it has ended.
   */
  readonly #folderChanges: ((done: () => void) => void)[] = [];
  #isFolderBusy = false;
  #cancelWake: () => void = () => undefined;

  constructor(world: FormationWorld, machine: PoolMachine) {
    this.#world = world;
    this.#machine = machine;
    this.#life = new NodeLife(machine.name);
    this.#step({ type: 'restored', formation: machine.formation });
  }

  get part(): NodePart | null {
    return this.#part;
  }

  /** The id of the replica that runs in this process, if any. */
  get replica(): string | null {
    const isInCluster = this.#part !== null && this.#part.kind !== 'free';
    return isInCluster ? (this.#machine.folder?.replica ?? null) : null;
  }

  crash(): void {
    this.#isOver = true;
    this.#agent?.crash();
    this.#endReplica(true);
    this.#cancelWake();
  }

  homeLinkChanged(isLost: boolean): void {
    this.#step({ type: 'homeLinkChanged', isLost });
  }

  #step(input: NodeLifeInput): void {
    if (this.#isOver) return;
    const { clock } = this.#world;
    for (const effect of this.#life.step(clock.nowMs(), input)) this.#carryOut(effect);
    this.#cancelWake();
    const wakeMs = this.#life.nextWakeMs();
    if (wakeMs === Number.POSITIVE_INFINITY) return;
    this.#cancelWake = clock.startTimer(wakeMs - clock.nowMs(), () =>
      this.#step({ type: 'timePassed' }),
    );
  }

  /** Calls back unless the process has been killed. */
  #later(maxMs: number, callback: () => void): void {
    this.#world.clock.startTimer(integerBetween(this.#world.random, 1, maxMs), () => {
      if (!this.#isOver) callback();
    });
  }

  #carryOut(effect: NodeLifeEffect): void {
    const { name } = this.#machine;
    switch (effect.type) {
      case 'enter':
        this.#changeFolder((done) => this.#enter(effect.part, done));
        return;
      case 'cleanUp':
        this.#changeFolder((done) => this.#leave(done));
        return;
      case 'run':
        this.#change(effect);
        return;
      case 'reportProblem':
        this.#world.trace.add(name, `has a problem with ${effect.number}: ${effect.reason}`);
        this.#ask({ ...effect, type: 'reportFormationProblem', node: name }, () => undefined);
        return;
      case 'askHome':
        this.#world.askHome(name, (formation) => {
          this.#step({ type: 'homeAnswered', formation });
        });
    }
  }

  #change({ formation, part }: Extract<NodeLifeEffect, { type: 'run' }>): void {
    const machine = this.#machine;
    const { startMs } = this.#world.knobs;
    this.#agent?.stop();
    this.#agent = null;
    this.#later(startMs, () => {
      this.#endReplica(false);
      this.#part = null;
      machine.formation = formation;
      const start = () => this.#later(startMs, () => this.#start(part));
      if (part.kind !== 'free') start();
      else
        this.#changeFolder((done) =>
          this.#leave(() => {
            done();
            start();
          }),
        );
    });
  }

  #endReplica(hasCrashed: boolean): void {
    const { folder, name } = this.#machine;
    if (this.replica !== null) folder?.group.replicaEnded(name, hasCrashed);
  }

  #changeFolder(change: (done: () => void) => void): void {
    this.#folderChanges.push(change);
    this.#changeFolderNext();
  }

  #changeFolderNext(): void {
    if (this.#isFolderBusy) return;
    const change = this.#folderChanges.shift();
    if (!change) return;
    this.#isFolderBusy = true;
    change(() => {
      this.#isFolderBusy = false;
      this.#changeFolderNext();
    });
  }

  #leave(done: () => void): void {
    this.#later(10, () => {
      this.#machine.folder = null;
      done();
    });
  }

  #start(part: NodePart): void {
    const { folder, isPortInUse, name } = this.#machine;
    if (part.kind !== 'free' && isPortInUse) {
      if (this.#hasStarted) this.#step({ type: 'startFailed', reason: 'the port is in use' });
      else this.#later(1_000, () => this.#start(part)); // the whole program starts again
      return;
    }
    this.#hasStarted = true;
    const place = part.kind === 'free' ? 'free' : `a ${part.kind} of ${part.formation.cluster}`;
    this.#world.trace.add(name, `is ${place}`);
    this.#part = part;
    this.#agent = this.#createAgent(part.kind === 'free' ? null : folder);
    this.#step({ type: 'started' });
  }

  #createAgent(folder: SimulatedFolder | null): SimulatedAgent {
    const { home, labels, name, running } = this.#machine;
    const at = { key: name, machine: name };
    return new SimulatedAgent(this.#world, {
      link: folder
        ? { ...at, child: folder.name, parent: () => folder.group.leader }
        : { ...at, child: name, parent: () => this.#world.home.process },
      labels: folder?.labels ?? labels,
      documents: folder?.documents ?? home,
      running,
      received: ({ formation }) => {
        this.#step({ type: 'connectionChanged', isConnected: true });
        if (formation) this.#step({ type: 'formationReceived', formation });
      },
      lost: () => this.#step({ type: 'connectionChanged', isConnected: false }),
    });
  }

  #enter(part: ClusterPart, done: () => void): void {
    const machine = this.#machine;
    const { formation, kind, member } = part;
    const isMember =
      machine.folder?.firstNumber === formation.firstNumber && machine.folder.name === member.name;
    this.#later(20, () => {
      if (!isMember) machine.folder = null;
      else if (machine.folder) machine.folder.labels = member.labels;
      const { folder } = machine;
      const answered = (answer: Answer) => {
        done();
        this.#entered(part, answer);
      };
      if (folder && hasEntered(folder, kind)) answered(ENTERED);
      else if (kind === 'founder') this.#found(part, answered);
      else this.#join(part, answered);
    });
  }

  #found(part: ClusterPart, answered: (answer: Answer) => void): void {
    const machine = this.#machine;
    const { name } = machine;
    const { cluster, firstNumber } = part.formation;
    const url = urlOf(name);
    if (!machine.folder) {
      const uid = this.#world.newId(name);
      const founder = { id: uid, name: part.member.name, url, role: 'voter' } as const;
      const group = new FormedGroup(this.#world, cluster, founder);
      machine.folder = { ...newFolder(part, group, uid), replica: uid, holdsAuthority: true };
    }
    const { folder } = machine;
    this.#world.monitor.founded(name, folder.group.key, part.formation);
    this.#ask(
      {
        type: 'foundCluster',
        node: name,
        number: firstNumber,
        url,
        caFingerprint: folder.group.authority,
        publicKeyFingerprint: folder.group.key,
      },
      (answer) => {
        if (answer?.ok) folder.isAdmitted = true;
        answered(answer);
      },
    );
  }

  #join(part: ClusterPart, answered: (answer: Answer) => void): void {
    const machine = this.#machine;
    const { name } = machine;
    const { member } = part;
    const { caFingerprint = '', url = '' } = part.formation.meetingPoint ?? {};
    const group = this.#world.groupAt(url, caFingerprint);
    if (!group) {
      this.#later(1_000, () => answered(null));
      return;
    }
    const key = { publicKeyFingerprint: name, tokenId: '', secretHash: '' };
    machine.folder ??= newFolder(part, group, this.#world.newId(name));
    const { folder } = machine;
    const replica = part.kind === 'voter' ? folder.uid : null;
    const request: ClientRequest = replica
      ? {
          type: 'registerReplica',
          id: replica,
          name: member.name,
          url: urlOf(name),
          role: 'voter',
          works: true,
          ...key,
        }
      : { type: 'registerChild', kind: 'node', name: member.name, ...key };
    this.#world.monitor.joined(name, part.formation);
    this.#world.request(
      name,
      () => group.leader,
      request,
      (answer) => {
        if (this.#isOver) return;
        if (answer?.ok) Object.assign(folder, { replica, isAdmitted: true });
        answered(answer);
      },
    );
  }

  #entered(part: ClusterPart, answer: Answer): void {
    if (answer?.ok) {
      this.#step({ type: 'entered', part });
      return;
    }
    const isTemporary = answer === null || TEMPORARY.includes(answer.error.code);
    const reason = answer ? `${answer.error.code} ${answer.error.what}` : 'unreachable';
    this.#step({ type: 'enterFailed', part, reason, isTemporary });
  }

  #ask(request: ClientRequest, answered: (answer: Answer) => void): void {
    this.#world.request(
      this.#machine.name,
      () => this.#world.home.process,
      request,
      (answer) => {
        if (!this.#isOver) answered(answer);
      },
    );
  }
}

const ENTERED: Answer = { ok: true, value: { effect: 'unchanged', name: '' } };
const TEMPORARY: readonly string[] = ['unavailable', 'token_unknown', 'wrong_role'];

function hasEntered({ isAdmitted, replica }: SimulatedFolder, kind: ClusterPart['kind']): boolean {
  return isAdmitted && (kind !== 'voter' || replica !== null);
}

function newFolder(
  { formation, member }: ClusterPart,
  group: FormedGroup,
  uid: string,
): SimulatedFolder {
  return {
    firstNumber: formation.firstNumber,
    name: member.name,
    labels: member.labels,
    group,
    documents: new AgentDocuments(),
    uid,
    replica: null,
    holdsAuthority: false,
    isAdmitted: false,
  };
}

export function urlOf(machine: string): string {
  return `https://${machine}:7443`;
}
