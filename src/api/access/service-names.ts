/**
 * A service has the same name at every level, although a site stores the services of its parent
 * under keys that no user can declare. Routes convert names to keys here, before any permission is
 * checked, because the scope of a service follows from its key.
 */
import type { Principal } from '../../core/access/principal.ts';
import { scopeOfName } from '../../core/access/scopes.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Backend } from '../backend.ts';
import { seesService } from './visibility.ts';

export class ServiceNames {
  readonly #backend: Pick<Backend, 'serviceKeys'>;
  readonly #principal: Principal;

  constructor(backend: Pick<Backend, 'serviceKeys'>, principal: Principal) {
    this.#backend = backend;
    this.#principal = principal;
  }

  /**
   * Returns the key of the service that a user means by `name`: the one that was declared nearest
   * to this orchestrator. A key is returned unchanged, and so is a name for which the user can see
   * no service (access/no-existence-leak).
   */
  keyOf(name: string): string {
    const [nearest] = this.#keysOf(name);
    return nearest !== undefined && seesService(this.#principal, nearest) ? nearest : name;
  }

  /** Like `keyOf`, but throws `conflict` unless the service was declared at this orchestrator. */
  ownKeyOf(name: string): string {
    const key = this.keyOf(name);
    if (scopeOfName(key).level === 0) return key;
    throw new CodedError('conflict', `the parent owns service ${name}; change it there`);
  }

  /** Returns the keys of the services with this name, nearest first. */
  #keysOf(name: string): string[] {
    return this.#backend
      .serviceKeys(name)
      .toSorted((a, b) => scopeOfName(a).level - scopeOfName(b).level);
  }
}
