/**
 * Proves that a cluster is below the CA in a user's token (formats/endorsements.ts).
 * The endorsements of the levels above are on disk, because the cluster may restart while it is cut
 * off. They expire with their certificates, so the cluster fetches them each day.
 */
import { parseJson } from '../../core/base/parse-json.ts';
import { caResponseSchema, type Endorsement } from '../../core/model/messages/join.ts';
import { endorse } from '../../formats/endorsements.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Store } from '../../ports/store.ts';
import { readText, writeText } from '../documents.ts';
import type { ParentMembership } from '../membership.ts';

const FILE = 'parent-endorsements.json';
const REFRESH_MS = 86_400_000;
const RETRY_MS = 60_000;

export interface ClusterEndorsementsComponents {
  readonly clock: Clock;
  readonly store: Store;
  readonly membership: Pick<ParentMembership, 'identity' | 'request'>;
}

export class ClusterEndorsements {
  readonly #components: ClusterEndorsementsComponents;
  readonly #caPem: string;
  #own: Endorsement | null = null;
  #above: readonly Endorsement[] = [];
  #cancelTimer = (): void => undefined;
  #isStopped = false;

  /** `caPem` is this cluster's CA. */
  constructor(components: ClusterEndorsementsComponents, caPem: string) {
    this.#components = components;
    this.#caPem = caPem;
  }

  /**
   * Returns the endorsements from this cluster upwards. This cluster's own is cached per
   * certificate, because unauthenticated clients can request the list.
   */
  list(): Endorsement[] {
    const { identity } = this.#components.membership;
    if (this.#own?.certificatePem !== identity.certificatePem)
      this.#own = endorse(this.#caPem, identity);
    return [this.#own, ...this.#above];
  }

  async start(): Promise<void> {
    const text = await readText(this.#components.store, FILE);
    this.#above = caResponseSchema.shape.endorsements.safeParse(parseJson(text ?? '')).data ?? [];
    void this.#refresh();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
  }

  async #refresh(): Promise<void> {
    // Failures are retried without logging, because the parent link already logs them.
    const delayMs = await this.#fetch().then(
      () => REFRESH_MS,
      () => RETRY_MS,
    );
    if (this.#isStopped) return;
    this.#cancelTimer = this.#components.clock.startTimer(delayMs, () => void this.#refresh());
  }

  async #fetch(): Promise<void> {
    const { membership, store } = this.#components;
    const answer = caResponseSchema.parse(await membership.request('GET', '/v1/ca'));
    const { endorsements = [] } = answer;
    if (this.#isStopped || endorsements.length + this.#above.length === 0) return;
    this.#above = endorsements;
    await writeText(store, FILE, JSON.stringify(endorsements));
  }
}
