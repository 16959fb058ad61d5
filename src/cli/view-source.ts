/** For each kind: how to load its views, and how to show them as a row, a document and a name. */

import { scopeOfEvent, scopeOfVolume } from '../core/access/scopes.ts';
import { namespaceOfId } from '../core/base/namespaces.ts';
import type { ResourceKind } from '../core/kinds/kind.ts';
import { CodedError } from '../core/model/errors.ts';
import type { Labels } from '../core/model/labels.ts';
import { labelsOfNode } from '../core/model/selector.ts';
import type { ReplicaView } from '../core/model/views/replicas.ts';
import type {
  ChildView,
  EventView,
  InstanceView,
  ResourceView,
  TokenView,
  ViewChange,
  VolumeView,
} from '../core/model/views/views.ts';
import type { ApiClient } from './api/api-client.ts';
import { findListing, type KindName, resourceKind } from './kinds.ts';
import { namesOfKind, shownVolume } from './namespaces.ts';
import {
  type CellContext,
  type Column,
  clusterColumns,
  eventColumns,
  type Grid,
  gridOf,
  instanceColumns,
  neededHeads,
  nodeColumns,
  replicaColumns,
  resourceColumns,
  toColumn,
  tokenColumns,
  volumeColumns,
} from './output/columns.ts';
import { writtenResource } from './written-service.ts';

/** One view, with all forms of output. */
export interface ViewEntry {
  readonly name: string;
  /** The name in a table, if it differs. */
  readonly label?: string;
  readonly view: object;
  /**
   * The entry's label sets. A selector matches the entry if it matches any of them. A cluster has
   * one set for each group of nodes.
   */
  readonly labels: readonly Labels[];
  /**
   * The name that `--service` is compared with. For an instance, this is its service, whose labels
   * it inherits.
   */
  readonly service: string | null;
  /** Null if the entry belongs to no namespace. */
  readonly namespace: string | null;
  /** The heads of the optional columns that the entry needs. */
  readonly neededHeads: readonly string[];
  /** For YAML output. For a resource, this is its manifest. */
  document(): unknown;
  grid(context: CellContext): Grid;
}

export interface ViewSource {
  /** The kind's name in the API's watch, or null if it cannot be watched. */
  readonly watchKind: string | null;
  /** Whether the entries can be filtered with `--service`. */
  readonly hasService: boolean;
  readonly hasLabels: boolean;
  head(context: CellContext): Grid;
  /**
   * Loads all views, or those with these names. Throws `not_found`. Adds a warning to `notes` if
   * the response is incomplete.
   */
  load(
    client: ApiClient,
    names: readonly string[],
    service: string | undefined,
    notes: string[],
    needsDetails?: boolean,
  ): Promise<ViewEntry[]>;
  /**
   * Converts a change from a watch to an entry. Returns null if the change belongs to another kind.
   * A null `entry` means that it was deleted.
   */
  fromChange(
    change: ViewChange,
  ): { readonly name: string; readonly entry: ViewEntry | null } | null;
}

interface ViewDefinition<V> {
  readonly columns: readonly Column<V>[];
  readonly name: (view: V) => string;
  readonly labels?: (view: V) => readonly Labels[];
  readonly service?: (view: V) => string;
  readonly namespace?: (view: V) => string | undefined;
  readonly document?: (view: V) => unknown;
  readonly all: (
    client: ApiClient,
    service: string | undefined,
    notes: string[],
    needsDetails: boolean,
  ) => Promise<readonly V[]>;
  readonly one: (client: ApiClient, name: string) => Promise<V>;
  readonly watchKind: string | null;
  readonly ofChange: (change: ViewChange) => V | 'gone' | null;
}

function sourceOf<V extends object>(definition: ViewDefinition<V>): ViewSource {
  const entry = (view: V): ViewEntry => ({
    name: definition.name(view),
    view,
    labels: definition.labels?.(view) ?? [],
    service: definition.service?.(view) ?? null,
    namespace: definition.namespace?.(view) ?? null,
    neededHeads: neededHeads(definition.columns, [view]),
    document: () => definition.document?.(view) ?? view,
    grid: (context) => gridOf(definition.columns, [view], context),
  });
  return {
    watchKind: definition.watchKind,
    hasService: definition.service !== undefined,
    hasLabels: definition.labels !== undefined,
    head: (context) => gridOf(definition.columns, [], context),
    load: async (client, names, service, notes, needsDetails = false) => {
      const views =
        names.length === 0
          ? await definition.all(client, service, notes, needsDetails)
          : await Promise.all(names.map((name) => definition.one(client, name)));
      return views.map(entry);
    },
    fromChange: (change) => {
      const view = definition.ofChange(change);
      if (view === null) return null;
      return { name: change.name, entry: view === 'gone' ? null : entry(view) };
    },
  };
}

function childLabels(view: ChildView): readonly Labels[] {
  if (view.kind === 'node' && view.summary) return [labelsOfNode(view.summary)];
  return view.summary?.groups.map((group) => group.labels) ?? [];
}

function childOfChange(kind: ChildView['kind']) {
  return (change: ViewChange) => {
    if (change.kind !== 'child') return null;
    if (change.view === null) return 'gone';
    return change.view.kind === kind ? change.view : null;
  };
}

async function only<V>(
  views: Promise<readonly V[]>,
  matches: (view: V) => boolean,
  what: string,
): Promise<V> {
  const found = (await views).find(matches);
  if (!found) throw new CodedError('not_found', what);
  return found;
}

function resourceSource(kind: ResourceKind): ViewSource {
  return sourceOf<ResourceView>({
    columns: resourceColumns(kind),
    name: (view) => view.name,
    labels: (view) => [view.labels],
    namespace: (view) => namesOfKind(kind.singular)?.namespaceOf(view.name),
    document: (view) => writtenResource(kind.kind, view.name, view),
    all: (client, _service, _notes, needsDetails) => client.resources(kind, !needsDetails),
    one: (client, name) => client.resource(kind, name),
    watchKind: kind.singular,
    ofChange: (change) => {
      const changed = change.kind === 'resource' ? change.resource : change.kind;
      return changed === kind.singular ? ((change.view as ResourceView | null) ?? 'gone') : null;
    },
  });
}

function volumeSource(): ViewSource {
  const source = sourceOf<VolumeView>({
    columns: volumeColumns,
    name: (view) => view.name,
    namespace: (view) => scopeOfVolume(view.name).namespace,
    all: (client) => client.volumes(),
    one: (client, name) => only(client.volumes(), (view) => view.name === name, `volume ${name}`),
    watchKind: null,
    ofChange: () => null,
  });
  const load: ViewSource['load'] = async (client, names, ...rest) => {
    const entries = await source.load(client, names, ...rest);
    const all = names.length === 0 ? entries : await client.volumes();
    return entries.map((entry) => ({ ...entry, label: shownVolume(entry.name, all) }));
  };
  return { ...source, load };
}

const SOURCES: Readonly<Record<KindName, ViewSource>> = {
  instance: sourceOf<InstanceView>({
    columns: instanceColumns,
    name: (view) => view.id,
    service: (view) => view.service,
    namespace: (view) => namespaceOfId(view.id),
    all: (client, service) => client.instances(service),
    one: (client, name) => client.instance(name),
    watchKind: 'instance',
    ofChange: (change) => (change.kind === 'instance' ? (change.view ?? 'gone') : null),
  }),
  node: sourceOf<ChildView>({
    columns: nodeColumns,
    name: (view) => view.name,
    labels: childLabels,
    all: async (client, _service, notes) => {
      const { items, unanswered } = await client.nodes();
      for (const { cluster, reason } of unanswered)
        notes.push(`the nodes of ${cluster} are not included: ${reason}`);
      return items;
    },
    one: (client, name) => client.child('node', name),
    watchKind: 'child',
    ofChange: childOfChange('node'),
  }),
  cluster: sourceOf<ChildView>({
    columns: clusterColumns,
    name: (view) => view.name,
    labels: childLabels,
    all: (client) => client.clusters(),
    one: (client, name) => client.child('cluster', name),
    watchKind: 'child',
    ofChange: childOfChange('cluster'),
  }),
  replica: sourceOf<ReplicaView>({
    columns: replicaColumns,
    name: (view) => view.name,
    all: async (client) => (await client.group()).replicas,
    one: (client, name) =>
      only(
        client.group().then(({ replicas }) => replicas),
        (view) => view.name === name,
        `replica ${name}`,
      ),
    watchKind: null,
    ofChange: () => null,
  }),
  volume: volumeSource(),
  token: sourceOf<TokenView>({
    columns: tokenColumns,
    name: (view) => view.id,
    all: (client) => client.tokens(),
    one: (client, name) => only(client.tokens(), (view) => view.id === name, `token ${name}`),
    watchKind: null,
    ofChange: () => null,
  }),
  event: sourceOf<EventView>({
    columns: eventColumns,
    name: (view) => String(view.sequence),
    namespace: (view) => scopeOfEvent(view)?.namespace,
    all: (client) => client.events(),
    one: (client, name) =>
      only(client.events(), (view) => String(view.sequence) === name, `event ${name}`),
    watchKind: 'event',
    ofChange: (change) => (change.kind === 'event' ? change.view : null),
  }),
};

export async function loadViewSource(kind: KindName): Promise<ViewSource> {
  const entry = findListing(kind);
  if (!entry) return SOURCES[kind] ?? resourceSource(resourceKind(kind));
  const { listing } = await entry.load();
  const columns = listing.columns.map(toColumn);
  return sourceOf({ ...listing, columns, watchKind: null, ofChange: () => null });
}
