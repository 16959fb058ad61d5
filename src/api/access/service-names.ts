/**
 * A service has the same name at every level, although a site stores the services of its parent
 * under keys that no user can declare. Routes convert names to keys here, before any permission is
 * checked, because the scope of a service follows from its key. Views get their names here last,
 * after they have been filtered. A key is shown only if a nearer service has taken the name. All
 * views of services and applications leave through here, so their environments are hidden here too.
 */

import type { Principal } from '../../core/access/principal.ts';
import { scopeOfName } from '../../core/access/scopes.ts';
import { PARENT_KEY_SOURCE, splitServiceKey } from '../../core/base/parent-key.ts';
import type { ResourceKind } from '../../core/kinds/kind.ts';
import { serviceKind } from '../../core/kinds/service/kind.ts';
import { CodedError } from '../../core/model/errors.ts';
import type {
  EventView,
  InstanceView,
  ResourceView,
  ServiceView,
  ViewChange,
} from '../../core/model/views/views.ts';
import { applicationKind } from '../../services/applications/core/kind.ts';
import type { ApplicationView } from '../../services/applications/core/view-schema.ts';
import type { Backend } from '../backend.ts';
import { visibleApplication, visibleService } from './environments.ts';
import { seesService } from './visibility.ts';

type NamedServices = Pick<
  Backend,
  'applicationKeys' | 'instance' | 'names' | 'service' | 'serviceKeys'
>;

const PARENT_KEYS = new RegExp(`(application[ /])?(${PARENT_KEY_SOURCE})`, 'g');

/** Converts between the names and the keys of one kind. */
class LevelNames {
  readonly #noun: string;
  readonly #principal: Principal;
  readonly #allKeysOf: (name: string) => readonly string[];

  constructor(noun: string, principal: Principal, allKeysOf: (name: string) => readonly string[]) {
    this.#noun = noun;
    this.#principal = principal;
    this.#allKeysOf = allKeysOf;
  }

  /**
   * Returns the key that a user means by `name`: the one that was declared nearest to this
   * orchestrator. A key is returned unchanged, and so is a name for which the user can see nothing
   * (access/no-existence-leak).
   */
  keyOf(name: string): string {
    return this.keysOf(name)[0] ?? name;
  }

  /** Like `keyOf`, but throws `conflict` unless the name was declared at this orchestrator. */
  ownKeyOf(name: string): string {
    const key = this.keyOf(name);
    if (scopeOfName(key).level === 0) return key;
    throw new CodedError('conflict', `the parent owns ${this.#noun} ${name}; change it there`);
  }

  /** The inverse of `keyOf`. It also works for a key that no longer exists. */
  nameOf(key: string): string {
    const { level, name } = splitServiceKey(key);
    if (level === 0) return key;
    const [nearest = key] = this.keysOf(name);
    return nearest === key ? name : key;
  }

  /** Returns the visible keys with this name, nearest first. */
  protected keysOf(name: string): string[] {
    return this.#allKeysOf(name)
      .filter((key) => seesService(this.#principal, key))
      .toSorted((a, b) => scopeOfName(a).level - scopeOfName(b).level);
  }
}

export class ServiceNames extends LevelNames {
  /** Applications reach sites with their services, so their names follow the same rules. */
  readonly applications: LevelNames;
  readonly #backend: NamedServices;
  readonly #principal: Principal;

  constructor(backend: NamedServices, principal: Principal) {
    super('service', principal, (name) => backend.serviceKeys(name));
    this.#backend = backend;
    this.#principal = principal;
    this.applications = new LevelNames('application', principal, (name) =>
      backend.applicationKeys(name),
    );
  }

  /** The names of a kind, or null if sites do not receive resources of this kind. */
  ofKind(kind: ResourceKind): LevelNames | null {
    if (kind === serviceKind) return this;
    return kind === applicationKind ? this.applications : null;
  }

  /** Replaces the keys in a message with names. */
  showText(text: string): string {
    return text.replace(PARENT_KEYS, (_, noun: string | undefined, key: string) =>
      noun ? noun + this.applications.nameOf(key) : this.nameOf(key),
    );
  }

  showResource(singular: string, view: ResourceView): ResourceView {
    if (singular !== applicationKind.singular) return view;
    // The cast is safe, because the kind has this view.
    const visible = visibleApplication(this.#principal, view as ApplicationView);
    const { name, reason, services } = visible;
    if (splitServiceKey(name).level === 0) return visible;
    const names = {
      name: this.applications.nameOf(name),
      reason: this.showText(reason),
      services: services.map((one) => ({
        ...one,
        name: this.nameOf(one.name),
        reason: this.showText(one.reason),
      })),
    };
    return { ...visible, ...names };
  }

  showService(unfiltered: ServiceView): ServiceView {
    const view = visibleService(this.#principal, unfiltered.name, unfiltered);
    const { level } = splitServiceKey(view.name);
    if (level === 0) return view;
    const application = view.application && this.applications.nameOf(view.application);
    const name = this.nameOf(view.name);
    return { ...view, name, application, level, reason: this.showText(view.reason) };
  }

  showInstance(view: InstanceView): InstanceView {
    const service = this.nameOf(view.service);
    return service === view.service ? view : { ...view, service };
  }

  showEvent(view: EventView): EventView {
    const subject = this.showText(view.subject);
    return subject === view.subject ? view : { ...view, subject };
  }

  /**
   * Returns a function that converts each visible change for one watch. When a name passes from one
   * service to another, the result also has the changes that rename the other service.
   */
  watchChanges(): (change: ViewChange) => ViewChange[] {
    /** For each name that a service of the parent has: the keys that the client knows. */
    const known = new Map<string, readonly string[]>();
    for (const key of this.#backend.names({ of: 'services' })) {
      const { level, name } = splitServiceKey(key);
      if (level > 0) known.set(name, this.keysOf(name));
    }
    return (change) => {
      if (change.kind === 'event') return [{ ...change, view: this.showEvent(change.view) }];
      if (change.kind === 'instance' && change.view)
        return [{ ...change, view: this.showInstance(change.view) }];
      if (change.kind === 'resource' && change.resource === applicationKind.singular) {
        const view = change.view && this.showResource(change.resource, change.view);
        return [{ ...change, name: this.applications.nameOf(change.name), view }];
      }
      if (change.kind !== 'service') return [change];
      const { level, name } = splitServiceKey(change.name);
      const before = known.get(name);
      if (before === undefined && level === 0)
        return [{ ...change, view: change.view && this.showService(change.view) }];
      const now = this.keysOf(name);
      if (now.some((key) => key !== name)) known.set(name, now);
      else known.delete(name);
      if (before?.join() !== now.join()) return this.#rename(name, before ?? [], now);
      const view = change.view && this.showService(change.view);
      return view ? [{ kind: 'service', name: view.name, view }] : [];
    };
  }

  /** Returns the changes for a client that knows the keys `before`, which are now `now`. */
  #rename(name: string, before: readonly string[], now: readonly string[]): ViewChange[] {
    const namesOf = (keys: readonly string[]) => keys.map((key, at) => (at === 0 ? name : key));
    const gone = namesOf(before).filter((one) => !namesOf(now).includes(one));
    return [
      ...gone.map((one) => ({ kind: 'service', name: one, view: null }) as const),
      ...now.flatMap((key) => this.#resend(key)),
    ];
  }

  /** Returns changes that send a service and its instances again, with their current names. */
  #resend(key: string): ViewChange[] {
    const service = this.#backend.service(key);
    if (service === null) return [];
    const instances = this.#backend.names({ of: 'instances', service: key }).flatMap((id) => {
      const view = this.#backend.instance(id);
      return view ? ({ kind: 'instance', name: id, view: this.showInstance(view) } as const) : [];
    });
    const view = this.showService(service);
    return [{ kind: 'service', name: view.name, view }, ...instances];
  }
}

/**
 * A service that its application has removed stays in the state for a rollback. Lists and watches
 * omit it once it has stopped, but it can still be read by name.
 */
export function isListed({ phase }: ServiceView): boolean {
  return phase !== 'TERMINATED';
}
