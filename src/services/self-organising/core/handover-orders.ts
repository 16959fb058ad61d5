/**
 * Tells each child which users should leave its instances and where they should go, and which users
 * to expect (ADR 0047). Orders follow from the log and from the parent's orders, so children do not
 * store them, and get them again in each session.
 */
import { isEqual } from '../../../core/base/equal.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import {
  type HandoverOrder,
  NO_HANDOVER,
  type Redirection,
} from '../../../core/model/messages/handover.ts';
import type { DesiredMessage } from '../../../core/model/messages/messages.ts';
import { withoutChanges } from '../../../core/orchestrator/children/desired.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type {
  InstanceRecord,
  ServiceRecord,
  UserMove,
} from '../../../core/orchestrator/state/records.ts';
import { activeAssignments } from '../../reconcile/core/assignments.ts';
import { latestMoves } from './arrivals.ts';
import { destinationsInGrid, destinationsOf } from './destinations.ts';
import { nearestTo } from './service-directory.ts';

export class HandoverOrders {
  readonly #context: OrchestratorContext;
  /** Services with new moves. Their users are waiting, so the orders go out in the same step. */
  readonly #urgent = new Set<string>();
  /** Services with other changes, such as reports. These are collected until the next tick. */
  readonly #changed = new Set<string>();
  /** By service: the moves from which its orders were last built. */
  readonly #moves = new Map<string, ServiceRecord['moves']>();
  /** By instance. */
  readonly #sent = new Map<string, { readonly session: string; readonly order: HandoverOrder }>();

  constructor(context: OrchestratorContext) {
    this.#context = context;
    context.feed.subscribe({
      serviceChanged: (key) => {
        const service = context.state.services.get(key);
        if (!service?.specs.get(service.generation)?.selfOrganising) return;
        (service.moves === this.#moves.get(key) ? this.#changed : this.#urgent).add(key);
      },
      serviceRemoved: (key) => {
        for (const known of [this.#urgent, this.#changed, this.#moves]) known.delete(key);
      },
      instanceRemoved: (id) => this.#sent.delete(id),
      observationsReset: () => this.#sent.clear(),
    });
  }

  /** Accepts an order from this cluster's parent. */
  received({ instance, order }: NonNullable<DesiredMessage['handover']>): void {
    const { feed, state, users } = this.#context;
    const service = state.serviceOfAssignment(instance);
    if (!service) return;
    users.handoverReceived(instance, order);
    feed.assignmentChanged(instance);
    this.#urgent.add(service.key);
  }

  timePassed(): void {
    for (const key of this.#changed) this.#urgent.add(key);
    this.#changed.clear();
  }

  sendDue(): void {
    if (this.#urgent.size === 0) return;
    for (const key of this.#urgent) {
      const service = this.#context.state.services.get(key);
      if (service) this.#sendOrders(service);
    }
    this.#urgent.clear();
  }

  #sendOrders(service: ServiceRecord): void {
    const { observations, state } = this.#context;
    this.#moves.set(service.key, service.moves);
    const own = this.#ownOrders(service);
    for (const instance of state.instancesOf(service.key)) {
      const { child, id } = instance;
      const link = observations.children.get(child ?? '');
      if (!child || !link?.session || link.via !== null) continue;
      // A child ignores the order for an instance that it does not have yet.
      if (observations.reportOf(instance)?.state !== 'RUNNING') continue;
      const order = this.#withParentOrder(instance, own.get(id) ?? NO_HANDOVER);
      // A child may have an order from an earlier session, so an empty one is sent too.
      const sent = { session: link.session, order };
      if (isEqual(sent, this.#sent.get(id))) continue;
      this.#sent.set(id, sent);
      const message = withoutChanges(state, link, link.session);
      message.handover = { instance: id, order };
      this.#context.emit({ type: 'sendToChild', child, message });
    }
  }

  /** The orders that follow from this orchestrator's moves, by instance. */
  #ownOrders(service: ServiceRecord): ReadonlyMap<string, HandoverOrder> {
    const orders = new Map<string, HandoverOrder>();
    const orderOf = (id: string) => {
      const order = orders.get(id) ?? { redirections: [], leaving: [], expected: [] };
      orders.set(id, order);
      return order;
    };
    const latest = latestMoves(service);
    for (const { from, network, outcome, to } of latest.values()) {
      if (outcome === 'arrived') continue;
      orderOf(from).leaving.push(network);
      orderOf(to).expected.push(network);
    }
    // An instance sends users who have moved several times straight to their latest target.
    for (const { from, network } of service.moves ?? []) {
      const move = latest.get(network);
      const redirection = move && move.to !== from && this.#redirectionOf(service, move);
      if (redirection) orderOf(from).redirections.push(redirection);
    }
    return orders;
  }

  /** Null while the target is not ready, because users are better off where they are. */
  #redirectionOf(service: ServiceRecord, { network, to }: UserMove): Redirection | null {
    const { observations, state, users } = this.#context;
    const target = state.instances.get(to);
    const destinations = target
      ? destinationsOf(target, state.specOf(target), observations)
      : activeAssignments(service)
          .flatMap(({ id }) => destinationsInGrid(users.siblingsOf(id)))
          .filter(({ instance }) => instance === to);
    // As in DNS, a cluster may have moved the users on to another of its copies.
    const movesInside = target && observations.reportOf(target)?.usage?.moves;
    const destination =
      movesInside?.findLast((one) => one.network === network) ??
      nearestTo(network, destinations, users);
    if (!destination || destinations.length === 0) return null;
    return { network, address: destination.address, port: destination.port };
  }

  /** The parent's moves win, because it decides only after this cluster could not help. */
  #withParentOrder(instance: InstanceRecord, own: HandoverOrder): HandoverOrder {
    const { observations, state, users } = this.#context;
    const parent = users.handoverOf(state.assignmentOf(instance)?.id);
    const endpoints = observations.reportOf(instance)?.endpoints ?? [];
    const isElsewhere = ({ address, port }: Redirection) =>
      !endpoints.some((one) => one.address === address && one.port === port);
    const all = [...own.redirections, ...parent.redirections];
    const redirections = new Map(all.map((one) => [one.network, one]));
    return {
      redirections: mostRecent([...redirections.values()].filter(isElsewhere)),
      leaving: mostRecent([...new Set([...own.leaving, ...parent.leaving])]),
      expected: mostRecent([...new Set([...own.expected, ...parent.expected])]),
    };
  }
}

function mostRecent<Item>(items: Item[]): Item[] {
  return items.slice(-limits.handoverNetworks);
}
