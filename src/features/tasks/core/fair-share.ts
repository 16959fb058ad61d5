/**
 * Decides the order in which a round serves lines of waiting parts. Each team chooses its own
 * priorities, so ranks only count within a namespace. The namespace with the fewest leased parts
 * goes next.
 */
import { must } from '../../../core/base/assert.ts';
import { Heap, type HeapItem } from '../../../core/base/collections/heap.ts';
import { DEFAULT_NAMESPACE } from '../../../core/base/namespaces.ts';
import type { Leases } from './leases.ts';
import { quotaNamespaceOf } from './task-quotas.ts';
import { comesBefore, type WaitingPart } from './waiting-parts.ts';

/** A line of waiting parts, which all belong to one namespace. */
export interface PartLine extends HeapItem {
  first: WaitingPart;
}

interface NamespaceShare<Line extends PartLine> extends HeapItem {
  readonly lines: Heap<Line>;
  leased: number;
  /** The run number of the line's best-ranked part. */
  nextRun: number;
}

export class FairShareQueue<Line extends PartLine> {
  readonly #leases: Leases;
  readonly #byNamespace = new Map<string, NamespaceShare<Line>>();
  /** The namespaces that have waiting lines, in the order in which they are served. */
  readonly #turns = new Heap<NamespaceShare<Line>>([], (a, b) =>
    a.leased === b.leased ? a.nextRun < b.nextRun : a.leased < b.leased,
  );

  constructor(lines: readonly Line[], leases: Leases) {
    this.#leases = leases;
    for (const line of lines) this.push(line);
  }

  push(line: Line): void {
    const share = this.#shareOf(line);
    share.lines.push(line);
    this.#reorder(share);
  }

  pop(): Line | undefined {
    const share = this.#turns.pop();
    if (!share) return undefined;
    const line = must(share.lines.pop(), 'a line');
    this.#reorder(share);
    return line;
  }

  /** Records that the round has leased the first part of this line. */
  countLease(line: Line): void {
    const share = this.#shareOf(line);
    share.leased += 1;
    this.#reorder(share);
  }

  #reorder(share: NamespaceShare<Line>): void {
    if (share.at >= 0) this.#turns.remove(share);
    const best = share.lines.peek();
    if (!best) return;
    share.nextRun = best.first.run.number;
    this.#turns.push(share);
  }

  /**
   * Returns the share of the line's namespace, creating it if necessary. The parent's runs count
   * towards `default`, whose queues they share.
   */
  #shareOf({ first }: Line): NamespaceShare<Line> {
    const namespace = quotaNamespaceOf(first.run) ?? DEFAULT_NAMESPACE;
    const known = this.#byNamespace.get(namespace);
    if (known) return known;
    const ofParent = namespace === DEFAULT_NAMESPACE ? this.#leases.useOf(null).tasks : 0;
    const leased = this.#leases.useOf(namespace).tasks + ofParent;
    const lines = new Heap<Line>([], (a, b) => comesBefore(a.first, b.first));
    const share = { at: -1, lines, leased, nextRun: 0 };
    this.#byNamespace.set(namespace, share);
    return share;
  }
}
