/** The resources of one request, as one change that is previewed or applied. */
import { seesEnvironment } from '../../api/access/environments.ts';
import { scopeOfResource } from '../../api/access/needs.ts';
import type { UserBackend } from '../../api/access/user-backend.ts';
import { errorBody, refusalError } from '../../api/errors.ts';
import type { ApplyResponse, ApplyResult } from '../../api/schemas.ts';
import { scopeOfName } from '../../core/access/scopes.ts';
import { must } from '../../core/base/assert.ts';
import { isEqual } from '../../core/base/equal.ts';
import { namespaceOf } from '../../core/base/namespaces.ts';
import type { Declaration, Resource, ResourceKind } from '../../core/kinds/kind.ts';
import { withRelativeNames } from '../../core/kinds/references.ts';
import { kindNamed } from '../../core/kinds/registry.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import type { RequestResult } from '../../core/orchestrator/state/changes.ts';
import type { ChangeQuery } from '../core/change.ts';
import type { SiteEffect } from '../core/effects.ts';
import { readIntent } from '../core/intent.ts';
import { type ChangePreview, SERVICE_ACTIONS, type ServiceAction } from '../core/schema.ts';

/** Resources that one request applies. Only topologies share one. */
type Group = readonly Resource[];

interface Notes {
  readonly warning?: string | null | undefined;
  /** The configs that a rollback has restored in a service, which its manifest does not show. */
  readonly restored?: { readonly before: object; readonly after: object } | undefined;
}

export class ResourceFile {
  readonly #backend: UserBackend;
  readonly #groups: readonly Group[];
  readonly #declarations: ReadonlyMap<Resource, Declaration>;
  readonly #intent: ReturnType<typeof readIntent>;
  readonly #notes = new Map<Resource, Notes>();
  /** About the projects that a Site or a ValueSet changes. They go to the first of these. */
  readonly #projectWarnings = new Set<string>();

  /** `written` has the manifests before features completed them. See `UserBackend.seal`. */
  constructor(
    backend: UserBackend,
    groups: readonly Group[],
    written: readonly Resource[],
    isWritten?: (key: string) => boolean,
  ) {
    this.#backend = backend;
    this.#groups = groups;
    this.#declarations = new Map(
      groups.flat().map((one) => [one, declarationOf(backend, one, isWritten)]),
    );
    this.#intent = readIntent(written);
  }

  async apply(basis?: string, idempotencyKey?: string): Promise<ApplyResponse> {
    const members = new Map(this.#groups.flat().map((one) => [one, this.#compareMembers(one)]));
    const query = { ...this.#query(), basis };
    if (query.parts.length === 0) return { items: [] };
    const answer = await this.#backend.submitChange(query, idempotencyKey);
    if (!answer.ok && ['needs_consent', 'changed_since_preview'].includes(answer.error.code))
      throw refusalError(answer.error);
    const results = (answer.ok && answer.value.results) || query.parts.map(() => answer);
    if (results.every(({ ok }) => ok)) await this.#backend.finishApply(this.#groups.flat());
    const services = (answer.ok ? answer.value.services : undefined)?.filter(({ name }) =>
      this.#backend.may('services.read', scopeOfName(name)),
    );
    return { items: this.#itemsOf(results, (one) => ({ members: members.get(one) })), services };
  }

  async preview(): Promise<{ items: ApplyResult[]; preview: ChangePreview }> {
    const { basis, effects, harms, results, services } = await this.#backend.previewChange(
      this.#query(),
    );
    const bySite = Map.groupBy(effects, ({ site }) => site);
    const byService = Map.groupBy(effects, ({ service }) => service);
    const items = this.#itemsOf(results, (resource, at) => {
      const keys = must(services[at], 'the services of a part');
      const own =
        resource.kind === 'Site'
          ? (bySite.get(resource.metadata.name) ?? []).filter(({ service }) => keys.has(service))
          : [...keys].flatMap((key) => byService.get(key) ?? []);
      const instancesThat = (wanted: ServiceAction) => [
        ...new Set(own.flatMap(({ action, instance }) => (action === wanted && instance) || [])),
      ];
      return {
        ...this.#compare(resource),
        replaces: instancesThat('restart'),
        rewrites: instancesThat('rewrite'),
        signals: instancesThat('signal'),
      };
    });
    return { items, preview: { effects: groupEffects(effects), harms, basis } };
  }

  #query() {
    const parts = this.#groups.map((group) =>
      requestOf(group, (one) => must(this.#declarations.get(one), 'a declaration')),
    );
    const beforePart: ChangeQuery['beforePart'] = (at, context, before) => {
      for (const resource of this.#groups[at] ?? []) {
        const [kind, own] = [kindOf(resource), must(this.#declarations.get(resource), 'a spec')];
        // What a rollback has restored includes `env`.
        const mayRead =
          this.#backend.may('configs.read', scopeOfName(own.name)) &&
          seesEnvironment(this.#backend.principal, own.name);
        this.#notes.set(resource, {
          warning: kind.warning?.(own, context),
          restored: mayRead ? kind.compareRestored?.(own, before, context.state) : undefined,
        });
      }
    };
    return {
      ...this.#intent,
      parts,
      beforePart,
      warn: (application: string, warning: string) => {
        if (this.#backend.may('services.read', scopeOfName(application)))
          this.#projectWarnings.add(`in ${application}, ${warning}`);
      },
    };
  }

  /** If one part is refused, so are all resources. A rename's error goes to its application. */
  #itemsOf(
    results: readonly RequestResult[],
    describe: (resource: Resource, at: number) => Partial<ApplyResult>,
  ): ApplyResult[] {
    const isRefused = results.some(({ ok }) => !ok);
    const ofRename = results.slice(this.#groups.length).find(({ ok }) => !ok);
    const setting = this.#groups.flat().find(({ kind }) => kind === 'Site' || kind === 'ValueSet');
    return this.#groups.flatMap((group, at) => {
      const own = must(results[at], 'a result');
      const result = (own.ok && group[0]?.kind === 'Application' && ofRename) || own;
      return resultsOf(group, result).map((item, index): ApplyResult => {
        const { kind, name } = item;
        if (isRefused) return result.ok ? { kind, name, effect: 'refused' } : item;
        const resource = must(group[index], 'a resource');
        const warnings = [resource.warning, this.#notes.get(resource)?.warning];
        if (resource === setting) warnings.push(...this.#projectWarnings);
        const warning = warnings.filter(Boolean).join('; ') || undefined;
        const application = result.ok ? result.value.application : undefined;
        return { ...item, application, warning, ...describe(resource, at) };
      });
    });
  }

  /** Returns undefined unless the resource has members, and the user may read it. */
  #compareMembers(resource: Resource) {
    const [backend, kind, { name }] = [this.#backend, kindOf(resource), resource.metadata];
    if (!kind.compareMembers || !backend.may(kind.permissions.read, scopeOfName(name)))
      return undefined;
    const shown = backend.preview(kind, must(this.#declarations.get(resource), 'a declaration'));
    return kind.compareMembers(backend.resource(kind, name)?.spec, shown);
  }

  /** A user who may only write the resource learns its effect, but not its contents. */
  #compare(resource: Resource): Partial<ApplyResult> {
    const [kind, { labels, name }] = [kindOf(resource), resource.metadata];
    if (!this.#backend.may(kind.permissions.read, scopeOfResource(kind, name))) return {};
    const view = this.#backend.resource(kind, name);
    // A deleted service stays visible until its last instance has stopped, and a site that has
    // joined is visible before it is declared.
    const isAbsent =
      view === null ||
      ('isDeleted' in view && view.isDeleted === true) ||
      ('isDeclared' in view && view.isDeclared === false);
    const { restored } = this.#notes.get(resource) ?? {};
    const merge = (own: unknown, more?: object) => (more ? Object.assign({}, own, more) : own);
    const before = isAbsent
      ? null
      : { labels: view.labels, spec: merge(view.spec, restored?.before) };
    const shown = this.#backend.preview(kind, must(this.#declarations.get(resource), 'a spec'));
    const spec = merge(withRelativeNames(kind.kind, shown, namespaceOf(name)), restored?.after);
    const after = { labels, spec };
    const effect = before === null ? 'created' : isEqual(before, after) ? 'unchanged' : 'changed';
    const members = kind.compareMembers?.(before?.spec, shown);
    return { effect, before, after, members, application: undefined };
  }
}

function groupEffects(effects: readonly SiteEffect[]): ChangePreview['effects'] {
  const groups = Map.groupBy(effects, ({ action, service }) => `${service} ${action}`);
  const rankOf = ({ action }: { readonly action: ServiceAction }) =>
    SERVICE_ACTIONS.indexOf(action);
  return [...groups.values()]
    .map((all) => {
      const { action, service } = must(all[0], 'an effect');
      // The scheduler chooses which instances a new count adds or removes.
      const isOpen = all.some(({ site }) => site === null);
      const sites = isOpen ? [] : [...new Set(all.flatMap(({ site }) => site ?? []))].sort();
      return { service, action, sites };
    })
    .sort((a, b) => rankOf(a) - rankOf(b) || (a.service < b.service ? -1 : 1));
}

export function kindOf({ kind }: Resource): ResourceKind {
  return must(kindNamed(kind), `kind ${kind}`);
}

function declarationOf(
  backend: UserBackend,
  resource: Resource,
  isWritten?: (key: string) => boolean,
): Declaration {
  return backend.seal(kindOf(resource), { ...resource.metadata, spec: resource.spec }, isWritten);
}

export function requestFor(backend: UserBackend, group: Group): ClientRequest {
  return requestOf(group, (one) => declarationOf(backend, one));
}

function requestOf(group: Group, declare: (resource: Resource) => Declaration): ClientRequest {
  const first = must(group[0], 'a resource');
  if (group.length === 1) return kindOf(first).applyRequest(declare(first));
  return must(kindOf(first).applyAllRequest?.(group.map(declare)), 'a request for the group');
}

export function resultsOf(group: Group, outcome: RequestResult): ApplyResult[] {
  return group.map(({ kind, metadata: { name }, spec, warning: own }, index) => {
    if (!outcome.ok)
      return { kind, name, effect: 'refused', error: errorBody(refusalError(outcome.error)).error };
    // The conversion of a per-site project leaves its warning in the spec.
    const converted = kind === 'Application' ? (spec as { warning?: string }).warning : undefined;
    const warning = [own, converted].filter(Boolean).join('; ') || undefined;
    const effect = (group.length > 1 && outcome.value.effects?.[index]) || outcome.value.effect;
    return { kind, name, effect: effect === 'deleted' ? 'unchanged' : effect, warning };
  });
}
