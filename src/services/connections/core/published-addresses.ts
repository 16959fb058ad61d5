/**
 * The addresses at which published ports are open (ADR 0040), for DNS and `describe`. A cluster
 * reports those of its replicas and of the clusters below it, as long as it publishes a port of its
 * parent.
 */

import { isEqual } from '../../../core/base/equal.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { parseUrl, withoutBrackets } from '../../../core/base/urls.ts';
import type { PublishedAddress } from '../../../core/model/spec/publish.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';

export class PublishedAddresses {
  readonly #context: Pick<OrchestratorContext, 'init' | 'observations' | 'state'>;
  /** By cluster. */
  readonly #reported = new Map<string, readonly PublishedAddress[]>();
  #forParent: readonly PublishedAddress[] | undefined;

  constructor(context: Pick<OrchestratorContext, 'init' | 'observations' | 'state'>) {
    this.#context = context;
  }

  noteReport(child: string, addresses: readonly PublishedAddress[]): void {
    if (addresses.length === 0) this.#reported.delete(child);
    else this.#reported.set(child, addresses);
  }

  /**
   * Lists the addresses at which ports published at `place` are open. `place` has the format of
   * `at` in `PublishedPort`. The first address belongs to a working replica. A disconnected cluster
   * has no addresses.
   */
  at(place: string): readonly string[] {
    const { init, observations, state } = this.#context;
    if (place === '')
      return [...state.replicas.values()]
        .sort((a, b) => Number(b.id === init.replica?.id) - Number(a.id === init.replica?.id))
        .map(({ url }) => hostOf(url));
    const [child = '', ...rest] = place.split('/');
    const reported = observations.hasSession(child) ? this.#reported.get(child) : undefined;
    return (reported ?? []).flatMap(({ address, at }) => (at === rest.join('/') ? address : []));
  }

  /**
   * The addresses to report to the parent, or undefined if there are none. Returns the same object
   * until something changes.
   */
  get forParent(): readonly PublishedAddress[] | undefined {
    const places = new Set(this.#context.state.parentPublished.map(({ at }) => at));
    const fresh = [...places]
      .flatMap((at) => this.at(at).map((address) => ({ at, address })))
      .slice(0, limits.publishedAddresses);
    if (!isEqual(fresh, this.#forParent ?? [])) this.#forParent = fresh;
    return this.#forParent;
  }
}

/** Extracts the host from a URL such as `https://host:7443` or `https://[::1]:7443`. */
function hostOf(url: string): string {
  return withoutBrackets(parseUrl(url)?.hostname ?? url);
}
