/**
 * Decides which value, label and secret each site gets. The most specific declaration wins: one for
 * the site itself, then a selector with more conditions, then one with fewer, then the default.
 *
 * Invariants:
 *  - values/declared-sites-only: Only a declared Site is selected, and only by its declared labels.
 *  - values/one-winner: No two declarations of the highest rank disagree for any site.
 */

import { must } from '../../../core/base/assert.ts';
import type { SealedSecretSpec } from '../../../core/kinds/secret/schema.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import {
  matchesParsed,
  type ParsedLabels,
  parseLabels,
  parseSelector,
  type Selector,
} from '../../../core/model/selector.ts';
import type { SiteItem, SiteRow } from '../../../core/model/spec/site-table-schema.ts';
import type { ResourceRecord } from '../../../core/orchestrator/state/records.ts';
import type { SiteSpec } from '../../sites/core/schema.ts';
import type { ValueSetSpec } from './schema.ts';
import { describeInput, isSameItem, parentPath } from './site-table.ts';

export type DeclaredResource = Pick<ResourceRecord, 'name' | 'labels' | 'spec'>;

export interface ResourceLister {
  resourcesOf(kind: string): readonly DeclaredResource[];
  /** An index that saves a scan of all secrets. */
  secretsProviding?(name: string): readonly DeclaredResource[];
}

/** The secrets that services get under this name. */
export function findProviders(
  resources: ResourceLister,
  name: string,
): readonly DeclaredResource[] {
  return (
    resources.secretsProviding?.(name) ??
    resources.resourcesOf('Secret').filter((secret) => providedBy(secret) === name)
  );
}

function providedBy({ name, spec }: DeclaredResource): string {
  return (spec as SealedSecretSpec).provides ?? name;
}

/** A declaration of one input. */
export interface InputSource {
  /** Such as `values.VAT` or `secrets.payment`. */
  readonly input: string;
  readonly item: SiteItem;
  /** The resource that declares the input, such as `valueset/germany`. */
  readonly resource: string;
  readonly site?: string | undefined;
  readonly sites?: string | undefined;
  readonly selector?: Selector | undefined;
  readonly rank: number;
}

const DEFAULT_RANK = -1;
const SITE_RANK = Number.POSITIVE_INFINITY;

/**
 * A snapshot of the Sites, ValueSets and Secrets, which later changes of the state do not affect.
 */
export class SiteResolver {
  readonly #sites = new Map<string, DeclaredResource>();
  /** The defaults and the declarations with a selector, by input. */
  readonly #shared = new Map<string, InputSource[]>();
  /** The Secrets for one site, by its path. */
  readonly #secretsOfSite = new Map<string, InputSource[]>();
  readonly #finders = new Map<string, WinnerFinder>();

  constructor(resources: ResourceLister) {
    for (const site of resources.resourcesOf('Site')) this.#sites.set(site.name, site);
    for (const kind of ['ValueSet', 'Secret'] as const)
      for (const record of resources.resourcesOf(kind))
        for (const source of sourcesOf(kind, record)) {
          const index = source.site === undefined ? this.#shared : this.#secretsOfSite;
          const key = source.site ?? source.input;
          if (!index.get(key)?.push(source)) index.set(key, [source]);
        }
  }

  /** The empty path, which stands for the defaults, and the paths of all declared sites. */
  get paths(): string[] {
    return ['', ...this.#sites.keys()];
  }

  hasRow(path: string): boolean {
    return path === '' || this.#sites.has(path);
  }

  rowOf(path: string, inputs: readonly string[]): SiteRow {
    const site = this.#siteAt(path);
    return inputs.map((input) => this.#findWinners(site, input)[0]?.item ?? null);
  }

  /** The declaration from which the site gets the input, if it gets it at all. */
  sourceOf(path: string, input: string): InputSource | undefined {
    return this.#findWinners(this.#siteAt(path), input)[0];
  }

  /** Whether a Secret or a ValueSet declares the input for only some sites. */
  differsBySite(input: string): boolean {
    const ofOneSite = [...this.#secretsOfSite.values()].flat();
    return [...(this.#shared.get(input) ?? []), ...ofOneSite].some(
      (source) => source.input === input && source.rank !== DEFAULT_RANK,
    );
  }

  /** The winning declaration of everything that the site has, sorted by input. */
  sourcesAt(path: string): InputSource[] {
    const site = this.#siteAt(path);
    return this.#inputsAt(site)
      .sort()
      .map((input) => this.#findWinners(site, input)[0])
      .filter((winner) => winner !== undefined);
  }

  /**
   * Describes the first violation of values/one-winner. Checks all inputs unless some are given.
   */
  findConflict(paths: readonly string[], inputs?: readonly string[]): string | null {
    for (const path of paths) {
      const site = this.#siteAt(path);
      for (const input of inputs ?? this.#inputsAt(site)) {
        const [first, ...others] = this.#findWinners(site, input);
        const other = others.find(({ item }) => !isSameItem(item, first?.item));
        if (first && other) return explainConflict(first, other, site?.name);
      }
    }
    return null;
  }

  /** An undeclared site counts as part of the nearest declared site above it. */
  #siteAt(path: string): DeclaredResource | undefined {
    return path === '' ? undefined : (this.#sites.get(path) ?? this.#siteAt(parentPath(path)));
  }

  #inputsAt(site: DeclaredResource | undefined): string[] {
    const secrets = (site && this.#secretsOfSite.get(site.name)) ?? [];
    const own = site ? [...inputsOf(site).keys(), ...secrets.map(({ input }) => input)] : [];
    return [...new Set([...own, ...this.#shared.keys()])];
  }

  #findWinners(site: DeclaredResource | undefined, input: string): readonly InputSource[] {
    const own = site && inputsOf(site).get(input);
    if (own) return [own];
    const secrets =
      site && this.#secretsOfSite.get(site.name)?.filter((one) => one.input === input);
    if (secrets?.length) return secrets;
    const find = this.#finders.get(input) ?? finderFor(this.#shared.get(input) ?? []);
    this.#finders.set(input, find);
    return find(site);
  }
}

type WinnerFinder = (site: DeclaredResource | undefined) => readonly InputSource[];

/** Below this many declarations and characters of selectors, a cache is not worth its memory. */
const CACHED_COST_MIN = 64;
/** By the first declaration. Each service has its own resolver, but needs the same winners. */
const knownFinders = new WeakMap<
  InputSource,
  { sources: readonly InputSource[]; find: WinnerFinder }
>();

function finderFor(sources: readonly InputSource[]): WinnerFinder {
  const [first] = sources;
  const cost = sources.reduce((sum, { sites = '' }) => sum + 1 + sites.length, 0);
  if (!first || cost < CACHED_COST_MIN) return (site) => findSharedWinners(sources, site);
  const known = knownFinders.get(first);
  if (
    known?.sources.length === sources.length &&
    known.sources.every((one, at) => one === sources[at])
  )
    return known.find;
  const bySite = new WeakMap<DeclaredResource, readonly InputSource[]>();
  const find: WinnerFinder = (site) => {
    const winners = (site && bySite.get(site)) ?? findSharedWinners(sources, site);
    if (site) bySite.set(site, winners);
    return winners;
  };
  knownFinders.set(first, { sources, find });
  return find;
}

/** Returns the winner, followed by the first declaration of its rank that disagrees with it. */
function findSharedWinners(
  sources: readonly InputSource[],
  site: DeclaredResource | undefined,
): InputSource[] {
  let winners: InputSource[] = [];
  for (const source of sources) {
    const { item, rank, selector } = source;
    const [best, rival] = winners;
    if (best && rank < best.rank) continue;
    if (selector && !(site && matchesParsed(selector, labelsOf(site)))) continue;
    if (!best || rank > best.rank) winners = [source];
    else if (!rival && !isSameItem(item, best.item)) winners.push(source);
  }
  return winners;
}

function explainConflict(first: InputSource, other: InputSource, site: string | undefined): string {
  const both = `${first.resource} and ${other.resource}`;
  const input = describeInput(first.input);
  if (first.rank === DEFAULT_RANK)
    return `${both} set different defaults for ${input}; remove one, or add spec.sites`;
  const remedy = first.rank === SITE_RANK ? 'delete one' : 'add a condition to one selector';
  return `${both} disagree on ${input} for site ${site}, and are equally specific; ${remedy}`;
}

const knownLabels = new WeakMap<DeclaredResource, ParsedLabels>();

function labelsOf(site: DeclaredResource): ParsedLabels {
  const labels = knownLabels.get(site) ?? parseLabels(site.labels);
  knownLabels.set(site, labels);
  return labels;
}

const knownInputs = new WeakMap<DeclaredResource, ReadonlyMap<string, InputSource>>();

/** The values and labels that a Site itself declares, by input. */
function inputsOf(site: DeclaredResource): ReadonlyMap<string, InputSource> {
  const inputs =
    knownInputs.get(site) ?? new Map(sourcesOf('Site', site).map((one) => [one.input, one]));
  knownInputs.set(site, inputs);
  return inputs;
}

export type SourceKind = 'Site' | 'ValueSet' | 'Secret';

const knownSources = new WeakMap<DeclaredResource, readonly InputSource[]>();

/** The inputs that one resource declares. */
export function sourcesOf(kind: SourceKind, record: DeclaredResource): readonly InputSource[] {
  const sources = knownSources.get(record) ?? readSources(kind, record);
  knownSources.set(record, sources);
  return sources;
}

// The casts are safe, because each spec was parsed when it was applied.
function readSources(kind: SourceKind, { labels, name, spec }: DeclaredResource): InputSource[] {
  const { site, sites } = (kind === 'Site' ? { site: name } : spec) as SealedSecretSpec;
  const parsed = sites === undefined ? undefined : parseSelector(sites);
  const selector = parsed && must(parsed.ok ? parsed.value : null, 'a valid selector');
  const rank = site === undefined ? (selector?.length ?? DEFAULT_RANK) : SITE_RANK;
  const resource = `${kind.toLowerCase()}/${name}`;
  const sourceOf = (input: string, item: SiteItem): InputSource => ({
    input,
    item,
    resource,
    site,
    sites,
    selector,
    rank,
  });
  if (kind === 'Secret') {
    const { digest, digests, provides = name, text } = spec as SealedSecretSpec;
    const item = { digest, keys: Object.keys(digests), texts: [text], source: resource };
    return [sourceOf(`secrets.${provides}`, item)];
  }
  const { values = {} } = spec as SiteSpec | ValueSetSpec;
  return [
    ...Object.entries(values).map(([key, value]) => sourceOf(`values.${key}`, value)),
    ...Object.entries(kind === 'Site' ? labels : {}).map(([key, value]) =>
      sourceOf(`labels.${key}`, value),
    ),
  ];
}

/** A resource that is about to be applied, or to be deleted if `record` is null. */
export interface PendingChange {
  readonly kind: string;
  readonly name: string;
  readonly record: DeclaredResource | null;
}

type ResourceReader = ResourceLister & {
  resource(kind: string, name: string): DeclaredResource | undefined;
};

/** The resources as they will be after the changes. */
export function resourcesAfter(
  resources: ResourceReader,
  ...changes: readonly PendingChange[]
): ResourceReader {
  const byKind = new Map<string, Map<string, DeclaredResource | null>>();
  for (const { kind, name, record } of changes)
    byKind.set(kind, (byKind.get(kind) ?? new Map()).set(name, record));
  const withChanges = (kind: string, records: readonly DeclaredResource[]) => {
    const changed = byKind.get(kind);
    if (!changed) return records;
    const others = records.filter(({ name }) => !changed.has(name));
    return [...others, ...[...changed.values()].filter((record) => record !== null)];
  };
  return {
    resource(kind, name) {
      const changed = byKind.get(kind)?.get(name);
      return changed === undefined ? resources.resource(kind, name) : (changed ?? undefined);
    },
    resourcesOf: (kind) => withChanges(kind, resources.resourcesOf(kind)),
    secretsProviding: (name) =>
      withChanges('Secret', findProviders(resources, name)).filter(
        (one) => providedBy(one) === name,
      ),
  };
}

/** The resources as they will be once the requests have been applied. */
export function resourcesWith(
  resources: ResourceReader,
  requests: readonly ClientRequest[],
): ResourceReader {
  const changes = requests.flatMap((record) =>
    record.type === 'applyResource' ? { kind: record.kind, name: record.name, record } : [],
  );
  return changes.length > 0 ? resourcesAfter(resources, ...changes) : resources;
}
