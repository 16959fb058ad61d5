/**
 * The users and role bindings that apply at one orchestrator: its own, and those from above.
 *
 *  - access/binding-per-level: A binding applies only to users and groups of the level that
 *    declared it.
 *  - access/binding-stays-below: A binding to a cluster gives no grant above that cluster.
 *  - access/relevant-bindings-only: A cluster gets only the bindings that apply in it or below it,
 *    with the users of those bindings and the allowances of their namespaces.
 */
import type {
  AccessEntry,
  AllowanceEntry,
  BindingEntry,
  FormerEntry,
  UserEntry,
} from '../model/access.ts';
import type { HostAllowance } from '../model/host-allowance.ts';
import { knownPermissions } from './permissions.ts';
import type { Grant, Identity, Principal, Scope } from './principal.ts';

export type UserToken = UserEntry['tokens'][number] & { readonly owner: Identity };

export class AccessIndex {
  /** The users' tokens, keyed by token id. */
  readonly tokens = new Map<string, UserToken>();
  /** The issuers that are gone, here and above. */
  readonly formers: FormerEntry[] = [];
  readonly #users: UserEntry[] = [];
  readonly #bindings: BindingEntry[] = [];
  readonly #allowances: AllowanceEntry[] = [];
  /**
   * The child clusters that at least one binding names. All other clusters share the same entries.
   */
  readonly #namedClusters = new Set<string>();
  readonly #forClusters = new Map<string, readonly AccessEntry[]>();

  constructor(entries: Iterable<AccessEntry>) {
    for (const entry of entries)
      if (entry.type === 'user') this.#users.push(entry);
      else if (entry.type === 'binding') this.#bindings.push(entry);
      else if (entry.type === 'former') this.formers.push(entry);
      else this.#allowances.push(entry);
    for (const { level, name, tokens } of this.#users)
      for (const token of tokens) this.tokens.set(token.id, { ...token, owner: { name, level } });
    for (const { clusters } of this.#bindings)
      for (const path of clusters) this.#namedClusters.add(firstOf(path));
  }

  /**
   * Returns the role bindings that apply to an identity. An identity from OpenID Connect is matched
   * only by its groups and its verified email address, because its name does not refer to a `User`.
   */
  bindingsOf({ email, groups, level, name }: Identity): BindingEntry[] {
    const isSubject = (binding: BindingEntry) =>
      groups === undefined
        ? binding.users.includes(name)
        : binding.groups.some((group) => groups.includes(group)) ||
          (email !== undefined && binding.users.some((user) => user.toLowerCase() === email));
    // Only bindings from the user's own level apply (access/binding-per-level).
    return this.#bindings.filter((binding) => binding.level === level && isSubject(binding));
  }

  /** Returns the host access that a namespace allows, whether it was declared here or above. */
  allowanceOf({ level, namespace }: Scope): HostAllowance {
    return (
      this.#allowances.find((one) => one.level === level && one.name === namespace)?.allow ?? {}
    );
  }

  get hasRequirements(): boolean {
    return this.#allowances.some((one) => one.require);
  }

  /**
   * The entries whose requirements cover a scope. They include the namespaces of that name further
   * up, because the users of those can work in this one too.
   */
  requirementsOf({ level, namespace }: Scope): AllowanceEntry[] {
    return this.#allowances.filter(
      (one) => one.require && one.name === namespace && one.level >= level,
    );
  }

  principalOf(identity: Identity): Principal {
    const bindings = this.bindingsOf(identity);
    return {
      name: nameOfUser(identity),
      identity,
      bindings,
      // Bindings that are limited to clusters grant nothing at this level
      // (access/binding-stays-below).
      grants: bindings.filter(({ clusters }) => clusters.length === 0).map(grantOf),
      clusters: [...new Set(bindings.flatMap(({ clusters }) => clusters.map(firstOf)))],
    };
  }

  /**
   * Returns the users and bindings to send to a cluster (access/relevant-bindings-only). Clusters
   * with the same entries share one array.
   */
  entriesFor(cluster: string): readonly AccessEntry[] {
    const key = this.#namedClusters.has(cluster) ? cluster : '';
    const known = this.#forClusters.get(key);
    if (known) return known;
    const bindings = this.#bindings.flatMap((binding) => bindingFor(cluster, binding) ?? []);
    const bound = new Set(
      bindings.flatMap(({ level, users }) => users.map((name) => `${level}/${name}`)),
    );
    const users = this.#users
      .map((user) => ({ ...user, level: user.level + 1 }))
      .filter(({ level, name }) => bound.has(`${level}/${name}`));
    const allowances = this.#allowances
      .map((allowance) => ({ ...allowance, level: allowance.level + 1 }))
      .filter((allowance) => bindings.some((binding) => covers(binding, allowance)));
    const formers = this.formers.map((former) => ({ ...former, level: former.level + 1 }));
    const entries = [...users, ...bindings, ...allowances, ...formers];
    this.#forClusters.set(key, entries);
    return entries;
  }
}

/**
 * Returns a user's display name. A user from a higher level gets a suffix, to distinguish it from a
 * local user of the same name.
 */
export function nameOfUser({ level, name }: Identity): string {
  return `${name}${' of the parent'.repeat(level)}`;
}

/** The key of what a principal owns, such as uploads. Unlike a name, no other user can have it. */
export function ownerKeyOf({ identity, name }: Principal): string {
  if (identity?.subject === undefined) return name;
  return nameOfUser({ ...identity, name: `${identity.name} (${identity.subject})` });
}

export function grantOf({ level, namespaces, permissions }: BindingEntry): Grant {
  return {
    permissions: knownPermissions(permissions),
    namespaces: namespaces.length === 0 ? null : namespaces,
    level,
  };
}

/** Returns the first segment of a cluster path, such as `region` for `region/munich`. */
export function firstOf(path: string): string {
  return path.split('/', 1)[0] ?? '';
}

/** Whether the binding applies in the allowance's namespace, by the rule of `isAllowed`. */
function covers({ level, namespaces }: BindingEntry, allowance: AllowanceEntry): boolean {
  if (namespaces.length === 0) return true;
  return allowance.level <= level && namespaces.includes(allowance.name);
}

/**
 * Rewrites a binding as the child `cluster` sees it. Returns null if the binding applies only in
 * other clusters.
 */
function bindingFor(cluster: string, binding: BindingEntry): BindingEntry | null {
  const level = binding.level + 1;
  if (binding.clusters.length === 0 || binding.clusters.includes(cluster))
    return { ...binding, level, clusters: [] };
  const clusters = binding.clusters
    .filter((path) => firstOf(path) === cluster)
    .map((path) => path.slice(cluster.length + 1));
  return clusters.length === 0 ? null : { ...binding, level, clusters };
}
