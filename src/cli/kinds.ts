/**
 * Kinds and names in commands, written as in kubectl: `services`, `service`, `svc`, `service/web`.
 */

import { InvalidArgumentError } from 'commander';
import { must } from '../core/base/assert.ts';
import { toName } from '../core/base/ids.ts';
import { nearest } from '../core/base/nearest.ts';
import type { ResourceKind } from '../core/kinds/kind.ts';
import {
  isCustomKind,
  kindNamed,
  kindWithSingular,
  KINDS as RESOURCE_KINDS,
} from '../core/kinds/registry.ts';
import { CLI_FEATURES } from '../features/cli.ts';
import type { ListingEntry, ResourceHooks } from './feature.ts';
import { translateKind } from './foreign-commands.ts';

export const LISTINGS = CLI_FEATURES.flatMap(({ listings = [] }) => listings);
export const RESOURCE_ENTRIES = CLI_FEATURES.flatMap(({ resources = [] }) => resources);

/** All kinds that `tendril get` lists: the kinds of resources first. */
export const KINDS: readonly string[] = [
  ...RESOURCE_KINDS.map(({ singular }) => singular).toReversed(),
  ...['instance', 'node', 'cluster', 'replica'],
  ...LISTINGS.map(({ kind }) => kind),
  ...['volume', 'token', 'event'],
];
/** One of KINDS, or the name of a custom kind. */
export type KindName = string;

const SHORT: Readonly<Record<KindName, readonly string[]>> = {
  ...Object.fromEntries(RESOURCE_KINDS.map(({ singular, short }) => [singular, short])),
  ...Object.fromEntries(LISTINGS.map(({ kind, short }) => [kind, short])),
  instance: ['inst'],
  node: ['no'],
  cluster: ['cl'],
  replica: ['rep'],
  volume: ['vol'],
  token: [],
  event: ['ev'],
};

/** Returns the plural of a kind as used in commands and paths, such as `topologies`. */
export function pluralOf(kind: KindName): string {
  return kindWithSingular(kind)?.plural ?? `${kind}s`;
}

/** Looks up a resource kind by the singular name that commands use. */
export function resourceKind(singular: string): ResourceKind {
  return must(kindWithSingular(singular), `a kind ${singular}`);
}

export function findListing(kind: KindName): ListingEntry | undefined {
  return LISTINGS.find((listing) => listing.kind === kind);
}

export function findListNote(kind: KindName, program: string): string | undefined {
  return CLI_FEATURES.flatMap(({ listNotes }) => listNotes?.[kind]?.(program) ?? [])[0];
}

/** Loads the hooks of a kind. Most kinds have none, so nothing is loaded for them. */
export async function loadHooks(kind: KindName): Promise<ResourceHooks> {
  const entry = RESOURCE_ENTRIES.find((resource) => resource.kind === kind);
  return entry ? (await entry.load()).hooks : {};
}

/**
 * Formats a reference such as `service/web`. It takes the kind as manifests and the API write it,
 * such as `Service`.
 */
export function referenceTo({
  kind,
  name,
}: {
  readonly kind: string;
  readonly name: string;
}): string {
  return `${kindNamed(kind)?.singular ?? kind.toLowerCase()}/${name}`;
}

export function kindNames(kinds: readonly KindName[] = KINDS): string {
  return kinds.map((kind) => [pluralOf(kind), ...(SHORT[kind] ?? [])].join(', ')).join('; ');
}

/** More kinds do not fit into the line of an error. */
const KINDS_LISTED_MAX = 3;

export function parseKind(text: string, kinds: readonly KindName[] = KINDS): KindName {
  const found = findKind(text, kinds);
  if (found) return found;
  const here = translateKind(text);
  const near = here ?? nearest(text.toLowerCase(), kinds.map(pluralOf));
  const help = here
    ? `Tendril calls them ${here}: tendril get ${here}`
    : near
      ? `Did you mean ${near}?`
      : kinds.length > KINDS_LISTED_MAX
        ? 'The help lists the kinds'
        : `Kinds: ${kindNames(kinds)}`;
  throw new InvalidArgumentError(`Unknown kind "${text}". ${help}${help.endsWith('?') ? '' : '.'}`);
}

/** Wherever `kind` is among the kinds, so are the custom ones, in the spelling of manifests. */
export function findKind(text: string, kinds: readonly KindName[]): KindName | undefined {
  const isCustom = kinds.includes('kind') && isCustomKind(text) && !findBuiltInKind(text, KINDS);
  return isCustom ? text : findBuiltInKind(text, kinds);
}

export function findBuiltInKind(text: string, kinds: readonly KindName[]): KindName | undefined {
  const wanted = text.toLowerCase();
  return kinds.find(
    (kind) => kind === wanted || pluralOf(kind) === wanted || (SHORT[kind] ?? []).includes(wanted),
  );
}

/** The kinds that `tendril describe` supports. */
export const DESCRIBABLE = KINDS.filter(
  (kind) => !['replica', 'volume', 'token', 'event'].includes(kind),
);

export interface Reference {
  readonly kind: KindName;
  readonly name: string;
}

/**
 * Parses arguments of the form `KIND NAME...` or `KIND/NAME...`. The name of a node in a cluster
 * itself contains a slash, as in `node/garching/n2`.
 */
export function parseReferences(words: readonly string[], kinds: readonly KindName[]): Reference[] {
  const [first = '', ...rest] = words;
  if (!first.includes('/')) {
    const kind = parseKind(first, kinds);
    return rest.map((name) => ({ kind, name: nameOf(kind, name) }));
  }
  return words.map((word) => {
    const slash = word.indexOf('/');
    if (slash < 0) throw new InvalidArgumentError(`Expected KIND/NAME, got "${word}".`);
    return { kind: parseKind(word.slice(0, slash), kinds), name: word.slice(slash + 1) };
  });
}

/**
 * Throws if `text` is KIND/NAME and the kind is not one of these. Names of services and instances
 * contain no slash.
 */
export function checkPrefix(text: string, kinds: readonly KindName[]): void {
  const slash = text.indexOf('/');
  if (slash >= 0) parseKind(text.slice(0, slash), kinds);
}

/**
 * Converts `shop/db` to `service/shop-db`. Any other text is returned unchanged, including a path
 * whose first part is a kind.
 */
export function expandMember(text: string): string {
  const [, application = '', namespace = '', member] =
    /^([a-z0-9-]+)(\.[a-z0-9-]+)?\/([\w.-]+)$/.exec(text) ?? [];
  if (member === undefined || isKindWord(application)) return text;
  return `service/${application}-${toName(member)}${namespace}`;
}

/** Whether the word names a kind, here or in a similar tool. */
export function isKindWord(word: string): boolean {
  return findKind(word, KINDS) !== undefined || Boolean(translateKind(word));
}

/** Strips the optional kind prefix, so that both `web` and `service/web` yield `web`. */
export function nameOf(kind: KindName, text: string): string {
  const slash = text.indexOf('/');
  // A volume's name already contains a slash, and its service may be called `vol`, so strip a
  // prefix only if there is a second slash.
  if (slash < 0 || (kind === 'volume' && text.indexOf('/', slash + 1) < 0)) return text;
  const prefix = text.slice(0, slash);
  return prefix === kind || prefix === pluralOf(kind) || (SHORT[kind] ?? []).includes(prefix)
    ? text.slice(slash + 1)
    : text;
}
