/**
 * An engine gives a container the node's name servers once, when the container starts. They are
 * wrong after a new router, or if the node has booted before DHCP. The former servers often keep
 * working, so this is a warning, and restarts nothing.
 */
import { splitServiceKey } from '../../../core/base/parent-key.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';

export class ContainerNameServers {
  readonly #read: () => readonly string[];
  /** By instance. Containers that an earlier process has started are unknown. */
  readonly #given = new Map<string, { service: string; servers: readonly string[] }>();

  /** `read` returns the node's current name servers. */
  constructor(read: () => readonly string[]) {
    this.#read = read;
  }

  noteStart({ id, service, spec }: Assignment): void {
    if (spec.runtime === 'container' && !spec.dns?.length)
      this.#given.set(id, { service, servers: this.#read() });
    else this.#given.delete(id);
  }

  /** Returns null unless a container has none of the node's name servers. */
  findOutdated(isAssigned: (id: string) => boolean): string | null {
    for (const id of this.#given.keys()) if (!isAssigned(id)) this.#given.delete(id);
    const current = this.#given.size > 0 ? this.#read() : [];
    const outdated = [...this.#given.values()]
      .filter(({ servers }) => !servers.some((one) => current.includes(one)))
      .map(({ service }) => splitServiceKey(service).name);
    return current.length > 0 && outdated.length > 0
      ? `the name servers have changed since the start of ${[...new Set(outdated)].join(', ')}`
      : null;
  }
}
