/**
 * Long lists as one user sees them (access/no-existence-leak). Views are built only when they are
 * sent.
 */
import type { Principal } from '../../core/access/principal.ts';
import type { ResourceKind } from '../../core/kinds/kind.ts';
import { serviceKind } from '../../core/kinds/service/kind.ts';
import type { ChildKind } from '../../core/model/messages/membership.ts';
import type { ChildView, InstanceView, ResourceView } from '../../core/model/views/views.ts';
import type { Backend } from '../backend.ts';
import { isListed, ServiceNames } from './service-names.ts';
import {
  seesChild,
  seesInstance,
  seesResource,
  visibleChild,
  visibleResource,
} from './visibility.ts';

export interface Listing<View> {
  /**
   * Includes names that the user must not see. Send only those for which `includes` returns true.
   */
  readonly names: readonly string[];
  readonly includes: (name: string) => boolean;
  /**
   * Returns null if the list does not include the name, or if the item has been deleted meanwhile.
   */
  readonly viewOf: (name: string) => View | null;
}

export class Listings {
  readonly #backend: Backend;
  readonly #principal: Principal;
  readonly #serviceNames: ServiceNames;

  constructor(backend: Backend, principal: Principal) {
    this.#backend = backend;
    this.#principal = principal;
    this.#serviceNames = new ServiceNames(backend, principal);
  }

  instances(service?: string): Listing<InstanceView> {
    return listingOf(
      this.#backend.names({ of: 'instances', service }),
      (id) => seesInstance(this.#principal, id),
      (id) => {
        const view = this.#backend.instance(id);
        return view && this.#serviceNames.showInstance(view);
      },
    );
  }

  children(kind?: ChildKind): Listing<ChildView> {
    return listingOf(
      this.#backend.names({ of: 'children', kind }),
      (name) => seesChild(this.#principal, name),
      (name) => {
        const view = this.#backend.child(name);
        return view && visibleChild(this.#principal, view);
      },
    );
  }

  /**
   * Lists the resources of a kind. Service views are built lazily, because each one reads all of
   * the service's instances. The views of other kinds are cheap.
   */
  resources(kind: ResourceKind): Listing<ResourceView> {
    const views = kind === serviceKind ? null : this.#backend.resources(kind);
    const byName = views && new Map(views.map((view) => [view.name, view]));
    return listingOf(
      byName ? [...byName.keys()] : this.#backend.names({ of: 'services' }),
      (name) => seesResource(this.#principal, kind, name),
      (name) => {
        const view = byName ? byName.get(name) : this.#service(name);
        if (!view) return null;
        const visible = visibleResource(this.#principal, kind, view);
        return this.#serviceNames.showResource(kind.singular, visible);
      },
    );
  }

  #service(key: string): ResourceView | null {
    const view = this.#backend.service(key);
    return view && isListed(view) ? this.#serviceNames.showService(view) : null;
  }
}

/** The part of a listing for which `holds` is true. */
export function narrow<View>(listing: Listing<View>, holds: (name: string) => boolean) {
  return listingOf(listing.names, (name) => holds(name) && listing.includes(name), listing.viewOf);
}

export function* viewsOf<View>({ names, viewOf }: Listing<View>): Generator<View, void> {
  for (const name of names) {
    const view = viewOf(name);
    if (view !== null) yield view;
  }
}

function listingOf<View>(
  names: readonly string[],
  includes: (name: string) => boolean,
  viewOf: (name: string) => View | null,
): Listing<View> {
  return { names, includes, viewOf: (name) => (includes(name) ? viewOf(name) : null) };
}
