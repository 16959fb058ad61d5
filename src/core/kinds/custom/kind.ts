/**
 * Kinds that an administrator registers at run time (constellations 4.12). `Kind` is their one
 * entry in the registry. All that a client needs to know about a custom kind follows from its name.
 */
import { permissionsOfKind } from '../../access/kind-permissions.ts';
import type { ResourceRecord } from '../../orchestrator/state/records.ts';
import { formatLabels, type KindColumn, type ResourceKind, viewsFromRules } from '../kind.ts';
import {
  type CustomView,
  customSchema,
  customViewSchema,
  DEFINITION_KIND,
  type DefinitionSpec,
  type DefinitionView,
  definitionSchema,
  definitionViewSchema,
  kindNameSchema,
  wordsOfKind,
} from './schema.ts';

const LAST_COLUMNS: readonly KindColumn[] = [
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
];

function requestsOf(kind: string): Pick<ResourceKind, 'applyRequest' | 'deleteRequest'> {
  return {
    applyRequest: ({ labels, name, spec }) => ({ type: 'applyResource', kind, name, labels, spec }),
    deleteRequest: (name) => ({ type: 'deleteResource', kind, name }),
  };
}

export const definitionKind: ResourceKind<DefinitionSpec, DefinitionView> = {
  kind: DEFINITION_KIND,
  since: 2,
  singular: 'kind',
  plural: 'kinds',
  short: [],
  // Every built-in role has nodes.read, even if it is bound to a namespace.
  permissions: { read: 'nodes.read', write: 'system.write' },
  summary: 'the name and the JSON Schema of a custom kind of resource',
  schema: definitionSchema,
  nameSchema: kindNameSchema,
  viewSchema: definitionViewSchema,
  columns: [
    { head: 'PLURAL', value: ({ name, spec }) => wordsOfKind(name, spec)[1] },
    ...LAST_COLUMNS,
  ],
  ...requestsOf(DEFINITION_KIND),
  ...viewsFromRules<DefinitionView>(DEFINITION_KIND),
};

const CUSTOM_COLUMNS: readonly KindColumn<CustomView>[] = [
  { head: 'GENERATION', value: ({ generation }) => String(generation) },
  { head: 'OBSERVED', value: ({ observedGeneration }) => String(observedGeneration ?? '') },
  { head: 'STATUS', value: ({ status }) => ({ reason: status ? JSON.stringify(status) : '' }) },
  ...LAST_COLUMNS,
];

/** The custom kind of this name, which need not be registered. */
export function customKind(kind: string): ResourceKind<unknown, CustomView> {
  return {
    kind,
    since: definitionKind.since,
    singular: kind,
    plural: `${kind} resources`,
    path: `resources/${kind}`,
    short: [],
    permissions: permissionsOfKind(kind),
    isNamespaced: true,
    summary: 'a resource of a custom kind',
    schema: customSchema,
    viewSchema: customViewSchema,
    columns: CUSTOM_COLUMNS,
    ...requestsOf(kind),
    views: ({ state }) => state.resourcesOf(kind).map(customView),
    view(name, { state }) {
      const record = state.resource(kind, name);
      return record ? customView(record) : null;
    },
  };
}

function customView(record: ResourceRecord): CustomView {
  const { createdAtMs, generation = 1, labels, name, observed, updatedAtMs } = record;
  return {
    name,
    labels,
    createdAtMs,
    updatedAtMs,
    generation,
    observedGeneration: observed?.generation ?? null,
    status: observed?.status ?? null,
    spec: record.spec as CustomView['spec'], // it was parsed when it was applied
  };
}
