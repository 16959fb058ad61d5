/**
 * The members of a cluster, numbered in the order of their names. Messages refer to a member by its
 * number, and carry the hash of the names, because numbers are meaningful only between equal lists.
 */
import { assert } from '../base/assert.ts';
import { limits } from '../base/limits/limits.ts';
import { textHash } from '../base/text-hash.ts';

export interface GossipMember {
  readonly name: string;
  /**
   * The member's address, such as `192.0.2.7:7443` or `[2001:db8::7]:7443`. Null if it is not known
   * yet.
   */
  readonly address: string | null;
}

export class MemberList {
  readonly members: readonly GossipMember[];
  readonly hash: number;
  readonly #numbers: ReadonlyMap<string, number>;

  /** The names of `members` must be unique. */
  constructor(members: readonly GossipMember[]) {
    assert(members.length <= limits.gossipMembers, `${members.length} members gossip`);
    this.members = members.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    this.hash = textHash(this.members.map(({ name }) => `${name} `));
    this.#numbers = new Map(this.members.map(({ name }, number) => [name, number]));
  }

  get size(): number {
    return this.members.length;
  }

  nameOf(number: number): string {
    return this.members[number]?.name ?? '';
  }

  numberOf(name: string): number | undefined {
    return this.#numbers.get(name);
  }

  has(name: string): boolean {
    return this.#numbers.has(name);
  }

  addressOf(name: string): string | null {
    return this.members[this.#numbers.get(name) ?? -1]?.address ?? null;
  }
}
