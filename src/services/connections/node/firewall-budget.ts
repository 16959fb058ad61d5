/** Limits each namespace's share of a node's firewall rules, which are written in one step. */
import { limits } from '../../../core/base/limits/limits.ts';
import { namespaceOfId } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';

export interface FirewallDemand {
  readonly closedPorts: number;
  readonly networks: number;
  readonly uses: number;
}

export class FirewallBudget {
  /** By instance. */
  readonly #entries = new Map<string, number>();

  /** Replaces the instance's earlier reservation. Throws `node_unsuitable` above the limit. */
  reserve(id: string, demand: FirewallDemand): void {
    const namespace = namespaceOfId(id);
    let total = countEntries(demand);
    for (const [other, entries] of this.#entries)
      if (other !== id && namespaceOfId(other) === namespace) total += entries;
    if (total > limits.namespaceFirewallEntries)
      throw new CodedError(
        'node_unsuitable',
        `namespace ${namespace} would have ${total} firewall entries there, and the maximum is ${limits.namespaceFirewallEntries}; close fewer ports, or join fewer networks`,
      );
    this.adopt(id, demand);
  }

  /** Counts an instance that already has its rules. */
  adopt(id: string, demand: FirewallDemand): void {
    this.#entries.set(id, countEntries(demand));
  }

  release(id: string): void {
    this.#entries.delete(id);
  }
}

function countEntries({ closedPorts, networks, uses }: FirewallDemand): number {
  return closedPorts * (1 + networks) + uses;
}
