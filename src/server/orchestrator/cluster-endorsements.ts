/**
 * Proves that a cluster is below the CA in a user's token (formats/endorsements.ts).
 * The endorsements of the levels above are on disk, because the cluster may restart while it is cut
 * off. They expire with their certificates, so the cluster fetches them each day.
 */

import * as z from 'zod/mini';
import { isEqual } from '../../core/base/equal.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { caResponseSchema, type Endorsement } from '../../core/model/messages/join.ts';
import { endorse } from '../../formats/endorsements.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Store } from '../../ports/store.ts';
import { readText, writeText } from '../documents.ts';
import type { ParentMembership } from '../membership.ts';

const FILE = 'parent-endorsements.json';
const storedSchema = z.pick(caResponseSchema, { endorsements: true, formerCas: true });
const REFRESH_MS = 86_400_000;
const RETRY_MS = 60_000;

export interface ClusterEndorsementsComponents {
  readonly clock: Clock;
  readonly store: Store;
  readonly membership: Pick<ParentMembership, 'identity' | 'request'>;
}

export class ClusterEndorsements {
  readonly #components: ClusterEndorsementsComponents;
  readonly #caPem: () => string;
  /** The CA that `#own` endorses. */
  #endorsed = '';
  #own: Endorsement | null = null;
  #parent: z.output<typeof storedSchema> = {};
  #cancelTimer = (): void => undefined;
  #isStopped = false;

  /** `caPem` is this cluster's CA. */
  constructor(components: ClusterEndorsementsComponents, caPem: () => string) {
    this.#components = components;
    this.#caPem = caPem;
  }

  /**
   * Returns the endorsements from this cluster upwards. This cluster's own is cached per
   * certificate, because unauthenticated clients can request the list.
   */
  list(): Endorsement[] {
    const { identity } = this.#components.membership;
    if (this.#own?.certificatePem !== identity.certificatePem || this.#endorsed !== this.#caPem()) {
      this.#endorsed = this.#caPem();
      this.#own = endorse(this.#endorsed, identity);
    }
    const { endorsements = [], formerCas } = this.#parent;
    // This cluster may not have caught up with its parent's last rotation.
    const own = formerCas?.findIndex(({ caPem }) => caPem === identity.caPem) ?? -1;
    const formerParentCas = own < 0 ? formerCas : formerCas?.slice(0, own);
    return [{ ...this.#own, formerParentCas }, ...endorsements];
  }

  async start(): Promise<void> {
    const text = await readText(this.#components.store, FILE);
    this.#parent = storedSchema.safeParse(parseJson(text ?? '')).data ?? {};
    void this.refresh();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
  }

  async refresh(): Promise<void> {
    // Failures are retried without logging, because the parent link already logs them.
    const delayMs = await this.#fetch().then(
      () => REFRESH_MS,
      () => RETRY_MS,
    );
    this.#cancelTimer();
    if (this.#isStopped) return;
    this.#cancelTimer = this.#components.clock.startTimer(delayMs, () => void this.refresh());
  }

  async #fetch(): Promise<void> {
    const { membership, store } = this.#components;
    const parent = storedSchema.parse(await membership.request('GET', '/v1/ca'));
    if (this.#isStopped || isEqual(parent, this.#parent)) return;
    this.#parent = parent;
    await writeText(store, FILE, JSON.stringify(parent));
  }
}
