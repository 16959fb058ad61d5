/**
 * Compares every message about a formation with formation.ts, in the simulation and in the logs of
 * real processes. Each formation has a number, and is one session. A member that has joined its
 * cluster does not join again in later sessions of the cluster, so its join counts there too.
 */

import { type Formation, type FormationReport, memberNamed } from '../formation.ts';
import { partOf } from '../node-part.ts';
import { formationProtocol } from './formation.ts';
import { ProtocolMonitor } from './monitor.ts';
import type { Message, Protocol } from './protocol.ts';

interface FormationSession {
  readonly number: number;
  /** The number with which the cluster began. */
  readonly cluster: number;
  /** By their names at home. */
  readonly members: readonly string[];
  readonly monitor: ProtocolMonitor;
}

type Orchestrator = 'home' | 'cluster';

export class FormationMonitor {
  readonly #sessions: FormationSession[] = [];
  /** What members of a cluster have done, by the number with which it began. */
  readonly #done = new Map<number, ReadonlySet<Message>>();
  /** The numbers with which clusters began, by their public keys. */
  readonly #clusters = new Map<string, number>();
  readonly #onViolation: (problem: string) => void;

  /** `onViolation` is called for each message that the protocol does not allow. */
  constructor(onViolation: (problem: string) => void) {
    this.#onViolation = onViolation;
  }

  /** An orchestrator sends a formation to its child. `machine` is a node's name at its home. */
  sent(
    from: Orchestrator,
    { key, machine }: { readonly key: string; readonly machine: string },
    formation: Formation,
  ): void {
    const cluster = this.#clusters.get(key);
    if (cluster === undefined) this.sentToNode(from, machine, formation);
    else this.#sentToCluster(cluster, formation);
  }

  /** Null: home answers that the node belongs to no cluster. */
  sentToNode(from: Orchestrator, node: string, formation: Formation | null): void {
    const isOlder = (one: FormationSession) =>
      one.members.includes(node) &&
      (formation === null || one.number < formation.number) &&
      (from === 'home' || one.cluster === formation?.firstNumber);
    this.#replace(isOlder, `${from} → ${node}: newer`);
    if (formation === null || !memberNamed(formation, node)) return;
    const part = partOf(formation, node).kind;
    // The node may lead the cluster with what it was sent.
    if (from === 'home' && (part === 'founder' || part === 'voter'))
      this.#sentToCluster(formation.firstNumber, formation);
    // Until the founder has reported its address, home asks nothing of the other members.
    if (from === 'cluster' || part === 'voter' || part === 'worker')
      this.#check(this.#sessionOf(formation), `${from} → ${node}: formation`);
  }

  /** If home has had the cluster founded again by another node, this one loses its members. */
  #sentToCluster(cluster: number, formation: Formation): void {
    const { firstNumber, number } = formation;
    const isOlder = (one: FormationSession) => one.cluster === cluster && one.number < number;
    this.#replace(isOlder, 'home → cluster: newer');
    const own = cluster === firstNumber ? formation : { number, firstNumber: cluster, members: [] };
    this.#check(this.#sessionOf(own), 'home → cluster: formation');
  }

  /** A node asks its home to admit the cluster that it has founded. */
  founded(node: string, key: string, formation: Formation): void {
    const { firstNumber, founder } = formation;
    this.#clusters.set(key, firstNumber);
    const from = founder === node ? 'cluster' : node;
    this.#check(this.#sessionOf(formation), `${from} → home: founded`);
    this.#count(firstNumber, ['home → cluster: formation', 'cluster → home: founded']);
    this.#count(firstNumber, joinOf(node));
  }

  /** A node asks the cluster to admit it. */
  joined(node: string, formation: Formation): void {
    this.#check(this.#sessionOf(formation), `${node} → cluster: join`);
    this.#count(formation.firstNumber, joinOf(node));
  }

  /** `cluster`: the number with which it began. */
  reported(cluster: number, { missing, number }: FormationReport): void {
    const session = this.#sessions.find((one) => one.cluster === cluster && one.number === number);
    const label = missing.length === 0 ? 'complete' : 'founded';
    if (session) this.#check(session, `cluster → home: ${label}`);
    else this.#onViolation(`cluster ${cluster} reports formation ${number}, which it was not sent`);
  }

  #sessionOf({
    firstNumber: cluster,
    members,
    number,
  }: Pick<Formation, 'firstNumber' | 'members' | 'number'>): FormationSession {
    const known = this.#sessions.find((one) => one.cluster === cluster && one.number === number);
    if (known) return known;
    const nodes = members.map(({ node }) => node).sort();
    const monitor = new ProtocolMonitor(protocolFor(nodes));
    const session = { number, cluster, members: nodes, monitor };
    this.#sessions.push(session);
    for (const message of this.#done.get(cluster) ?? []) monitor.check(message);
    return session;
  }

  #replace(isOlder: (session: FormationSession) => boolean, message: Message): void {
    for (const session of this.#sessions) if (isOlder(session)) this.#check(session, message);
  }

  /** Sessions that have ended take no notice. */
  #count(cluster: number, messages: readonly Message[]): void {
    this.#done.set(cluster, new Set([...(this.#done.get(cluster) ?? []), ...messages]));
    for (const session of this.#sessions)
      if (session.cluster === cluster)
        for (const message of messages) session.monitor.check(message);
  }

  #check({ cluster, monitor, number }: FormationSession, message: Message): void {
    const problem = monitor.check(message);
    if (problem !== null)
      this.#onViolation(
        `formation ${number} of cluster ${cluster} does not allow "${message}": ${problem}`,
      );
  }
}

function joinOf(node: string): readonly Message[] {
  return [`home → ${node}: formation`, `${node} → cluster: join`];
}

const protocols = new Map<string, Protocol>();

/** The same object for the same nodes, so that monitors share its automata. */
function protocolFor(nodes: readonly string[]): Protocol {
  const key = nodes.join(' ');
  const protocol = protocols.get(key) ?? formationProtocol(nodes);
  protocols.set(key, protocol);
  return protocol;
}
