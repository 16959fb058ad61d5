/**
 * Tells each node which instances on the site's other nodes it may connect to directly, and which
 * nodes may connect to its own instances (ADR 0040).
 *
 *  - connections/tickets-follow-assignments: A ticket depends only on membership, assignments and
 *    specs, never on readiness or connectivity, so it is still right after an outage.
 */
import { isEqual } from '../../../core/base/equal.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { Hello, Report } from '../../../core/model/messages/messages.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { FeatureController, OrchestratorFeature } from '../../../core/orchestrator/feature.ts';
import type { AppliedChanges } from '../../../core/orchestrator/state/changes.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { idOfChild, isMemberId } from './member-ids.ts';
import {
  type Directory,
  EMPTY_DIRECTORY,
  isEmptyDirectory,
  type PeerAddress,
  type PeerStatus,
} from './message-fields.ts';
import { findServicesHere } from './used-services.ts';

/** The renewal of a large site takes turns. */
const NODES_PER_TICK = 100;

export const directories: OrchestratorFeature = {
  rules: {},
  commands: {},
  createController: (context) => new DirectoryController(context),
};

/** An instance on a node that is a member in good standing. */
interface PlacedInstance {
  readonly id: string;
  readonly child: string;
  readonly peer: { readonly node: string; readonly key: string };
}

/** The directories that are not empty, by node. */
export function listDirectories(
  state: OrchestratorState,
  addressOf: (node: string) => PeerAddress | undefined,
): ReadonlyMap<string, Directory> {
  const all = new Map<string, Directory>();
  const ticketed = new Set<string>();
  // Many services may use the same one, whose instances are then visited only once.
  const targetsByService = new Map<string, readonly PlacedInstance[]>();
  const findTargets = ({ child, id }: PlacedInstance, service: string) =>
    findServicesHere(state, { child, instance: id, service })
      .flatMap(({ key }) => {
        const targets = targetsByService.get(key) ?? listTargets(state, key);
        targetsByService.set(key, targets);
        return targets;
      })
      .slice(0, limits.directTargets);
  const add = (client: PlacedInstance, service: string, target: PlacedInstance): void => {
    const isFull = (all.get(target.child)?.tickets.length ?? 0) >= limits.directoryEntries;
    if (isFull || (all.get(client.child)?.entries.length ?? 0) >= limits.directoryEntries) return;
    const ticket = `${client.child} ${target.id}`;
    const address = addressOf(target.child);
    const entry = { ...target.peer, client: client.id, service, target: target.id };
    directoryOf(all, client.child).entries.push(address ? { ...entry, address } : entry);
    if (!ticketed.has(ticket))
      directoryOf(all, target.child).tickets.push({ ...client.peer, target: target.id });
    ticketed.add(ticket);
  };
  for (const { key, specs } of state.services.values()) {
    if (![...specs.values()].some(({ uses }) => uses.length > 0)) continue;
    const targetsByUse = new Map<string, readonly PlacedInstance[]>();
    for (const instance of state.instancesOf(key)) {
      const client = placeOf(state, instance);
      if (!client) continue;
      for (const { service } of state.specOf(instance).uses) {
        const targets = targetsByUse.get(service) ?? findTargets(client, service);
        targetsByUse.set(service, targets);
        for (const target of targets)
          if (target.child !== client.child) add(client, service, target);
      }
    }
  }
  return all;
}

function directoryOf(all: Map<string, Directory>, node: string): Directory {
  const directory = all.get(node) ?? { entries: [], tickets: [] };
  all.set(node, directory);
  return directory;
}

function listTargets(state: OrchestratorState, key: string): readonly PlacedInstance[] {
  return state
    .instancesOf(key)
    .filter((instance) => instance.leaving === null && !isSuperseded(state, instance))
    .flatMap((instance) => placeOf(state, instance) ?? [])
    .slice(0, limits.directTargets);
}

/**
 * A lost instance may still run and be reachable, so it stays a target until a successor may have
 * started. A database whose successor is waiting for the data is still the only one.
 */
function isSuperseded(state: OrchestratorState, { id, lost }: InstanceRecord): boolean {
  const successor = lost ? state.successorOf(id) : undefined;
  return !!successor?.child && !successor.isStaging && !successor.awaitsData;
}

function placeOf(state: OrchestratorState, { child, id }: InstanceRecord): PlacedInstance | null {
  const record = state.children.get(child ?? '')?.record;
  if (record?.kind !== 'node' || record.isHeld || record.isRevoked || record.needsApproval)
    return null;
  const peer = { node: idOfChild(state, record.name), key: record.publicKeyFingerprint };
  return { id, child: record.name, peer };
}

class DirectoryController implements FeatureController {
  readonly isAnyDue = false;
  readonly #context: OrchestratorContext;
  /** What each node has. Null if it has a directory that was not sent in its current session. */
  readonly #sent = new Map<string, Directory | null>();
  /** The nodes whose directory differs from `#sent`. */
  #due = new Map<string, Directory>();
  #isOutdated = false;
  #renewedAtMs = 0;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  decide(): null {
    return null;
  }

  entryApplied({ changedChildren, changedServices, reassignedChildren }: AppliedChanges): void {
    this.#isOutdated ||= changedChildren.size + changedServices.size + reassignedChildren.size > 0;
  }

  peerReported(): void {
    this.#isOutdated = true;
  }

  helloReceived(child: string, hello: Hello): void {
    this.#sent.delete(child);
    this.#due.delete(child);
    this.reportReceived(child, hello);
  }

  reportReceived(child: string, { peers }: Pick<Report, 'peers'>): void {
    if (!peers) return;
    if (!this.#sent.has(child)) this.#sent.set(child, peers.hasDirectory ? null : EMPTY_DIRECTORY);
    this.#isOutdated = true;
  }

  checkChildren(): readonly string[] {
    const { nowMs } = this.#context;
    if (Math.abs(nowMs - this.#renewedAtMs) >= limits.ticketRenewalMs) this.#renew(nowMs);
    if (this.#isOutdated && this.#sent.size > 0) this.#due = this.#findDue();
    this.#isOutdated = false;
    const nodes = [...this.#due.keys()].filter((node) => this.#hasSession(node));
    return nodes.slice(0, NODES_PER_TICK);
  }

  takeSettingsFor(child: string, _link: unknown, isGreeting: boolean) {
    const directory = this.#due.get(child);
    // The greeting is sent before `helloReceived` has dropped what was due in an earlier session.
    if (isGreeting || !directory) return null;
    this.#due.delete(child);
    this.#sent.set(child, directory);
    return { directory };
  }

  #findDue(): Map<string, Directory> {
    const { observations, state } = this.#context;
    const statusOf = (node: string): PeerStatus =>
      observations.children.get(node)?.features.peers ?? {};
    const wanted = listDirectories(state, (node) => statusOf(node).address);
    const due = new Map<string, Directory>();
    for (const [node, sent] of this.#sent) {
      const listed = wanted.get(node) ?? EMPTY_DIRECTORY;
      const removed = statusOf(node).unlisted?.filter((id) => !isMemberId(state, id)) ?? [];
      const directory = removed.length > 0 ? { ...listed, removed } : listed;
      if (state.children.get(node)?.record.kind !== 'node') this.#sent.delete(node);
      else if (!isEqual(sent, directory)) due.set(node, directory);
    }
    return due;
  }

  #hasSession(node: string): boolean {
    const link = this.#context.observations.children.get(node);
    return !!link?.session && link.via === null;
  }

  #renew(nowMs: number): void {
    this.#renewedAtMs = nowMs;
    this.#isOutdated = true;
    for (const [node, sent] of this.#sent)
      if (sent && !isEmptyDirectory(sent)) this.#sent.set(node, null);
  }
}
