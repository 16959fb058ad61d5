/**
 * The fields of specs that refer to other resources. Users write these names relative to the
 * namespace of their resource, and views show them the same way, while the log stores full names.
 * references.test.ts finds fields that are missing here.
 *
 *  - namespaces/explicit-references: A name in a spec refers to another namespace only if it says
 *    so explicitly.
 *  - namespaces/shareable-kinds: Only services, artifacts and objects can be referenced from
 *    another namespace.
 */

import {
  DEFAULT_NAMESPACE,
  fullKey,
  fullName,
  namespaceOf,
  namespaceOfKey,
  relativeKey,
  relativeName,
} from '../base/namespaces.ts';
import type { Finding } from '../model/validation.ts';
import type { OrchestratorState } from '../orchestrator/state/state.ts';
import { DEFINITION_KIND } from './custom/schema.ts';

/**
 * What a field refers to. A `cluster` is `TOPOLOGY/REGION/CLUSTER`, and an `output` is an object to
 * write.
 */
type Named =
  'config' | 'secret' | 'artifact' | 'service' | 'task' | 'queue' | 'cluster' | 'object' | 'output';

/** Keyed by the path of the field, in which `*` stands for each element of a list. */
type ReferenceFields = Readonly<Record<string, Named>>;

const OF_RUNTIME: ReferenceFields = {
  'artifacts.*.name': 'artifact',
  imageLogin: 'secret',
  kernel: 'artifact',
  initrd: 'artifact',
  disk: 'artifact',
};

const OF_PROGRAM: ReferenceFields = {
  ...OF_RUNTIME,
  'configs.*.name': 'config',
  'secrets.*.name': 'secret',
  'objects.*.keys': 'object',
  'publish.*.certificate': 'secret',
  'uses.*.service': 'service',
};

/** The reference fields of each namespaced kind. */
export const REFERENCE_FIELDS: Readonly<Record<string, ReferenceFields>> = {
  Service: {
    ...OF_PROGRAM,
    ...Object.fromEntries(
      Object.entries(OF_RUNTIME).map(([path, named]) => [`variants.*.${path}`, named]),
    ),
    'volumes.*.seed': 'artifact',
  },
  Task: {
    ...OF_PROGRAM,
    queue: 'queue',
    'after.*': 'task',
    'inputs.*.object': 'object',
    'outputs.*.object': 'output',
  },
  Topology: { queue: 'queue' },
  ScalingPolicy: { cluster: 'cluster', region: 'cluster' },
  Application: {},
  Artifact: {},
  Config: {},
  GitSource: { credentials: 'secret', webhookSecret: 'secret' },
  Queue: {},
  Secret: { provides: 'secret' },
};

/** The kinds that have namespaces at this orchestrator, including the custom ones. */
export function namespacedKinds(state: OrchestratorState): string[] {
  const custom = state.resourcesOf(DEFINITION_KIND).map(({ name }) => name);
  return [...Object.keys(REFERENCE_FIELDS), ...custom];
}

interface Reference {
  readonly named: Named;
  readonly name: string;
  readonly path: Finding['path'];
}

/** How to add the namespace to one form of name, and how to remove it. */
interface NameForm {
  full(name: string, namespace: string): string;
  relative(name: string, namespace: string): string;
  namespaceOf(name: string): string;
}

const NAMES: NameForm = { full: fullName, relative: relativeName, namespaceOf };
const KEYS: NameForm = { full: fullKey, relative: relativeKey, namespaceOf: namespaceOfKey };
const TOPOLOGY = /^[^/]+/;
const CLUSTERS: NameForm = {
  full: (path, namespace) => path.replace(TOPOLOGY, (name) => fullName(name, namespace)),
  relative: (path, namespace) => path.replace(TOPOLOGY, (name) => relativeName(name, namespace)),
  namespaceOf: (path) => namespaceOf(path.split('/', 1)[0] ?? ''),
};

function formOf(named: Named): NameForm {
  if (named === 'cluster') return CLUSTERS;
  return named === 'object' || named === 'output' ? KEYS : NAMES;
}

/** Resolves the names in `spec`, as written by a user for a resource in `namespace`. */
export function withFullNames<Spec>(kind: string, spec: Spec, namespace: string): Spec {
  return mapReferences(kind, spec, ({ name, named }) => formOf(named).full(name, namespace));
}

/** The inverse of `withFullNames`. */
export function withRelativeNames<Spec>(kind: string, spec: Spec, namespace: string): Spec {
  if (namespace === DEFAULT_NAMESPACE) return spec;
  return mapReferences(kind, spec, ({ name, named }) => formOf(named).relative(name, namespace));
}

/** The references to other namespaces in a spec with full names. */
export function foreignReferences(kind: string, spec: unknown, namespace: string): Reference[] {
  const found: Reference[] = [];
  mapReferences(kind, spec, (reference) => {
    if (formOf(reference.named).namespaceOf(reference.name) !== namespace) found.push(reference);
    return reference.name;
  });
  return found;
}

/** `REFERENCE_FIELDS` with each path split into its steps. */
const REFERENCE_STEPS = new Map(
  Object.entries(REFERENCE_FIELDS).map(([kind, fields]) => [
    kind,
    Object.entries(fields).map(([field, named]) => ({ named, steps: field.split('.') })),
  ]),
);

/** Returns a copy of the spec in which `map` has replaced each reference. */
export function mapReferences<Spec>(
  kind: string,
  spec: Spec,
  map: (one: Reference) => string,
): Spec {
  let mapped: unknown = spec;
  for (const { named, steps } of REFERENCE_STEPS.get(kind) ?? [])
    mapped = mapField(mapped, steps, [], (name, path) => map({ named, name, path }));
  // The cast is safe: only strings were replaced, and by other strings.
  return mapped as Spec;
}

/**
 * Applies `map` to each string at the given field path. Objects and arrays are copied only if
 * something in them changes.
 */
function mapField(
  value: unknown,
  steps: readonly string[],
  path: Reference['path'],
  map: (name: string, path: Reference['path']) => string,
): unknown {
  const step = steps[path.length];
  if (step === undefined) return typeof value === 'string' ? map(value, path) : value;
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    const mapped = value.map((element, at) => mapField(element, steps, [...path, at], map));
    return mapped.every((element, at) => element === value[at]) ? value : mapped;
  }
  const before: unknown = Reflect.get(value, step);
  const after = mapField(before, steps, [...path, step], map);
  return after === before ? value : { ...value, [step]: after };
}

/** The kinds whose contents are copied into the specs of programs. */
export const CONTENT_KINDS: readonly string[] = ['Config', 'Secret', 'Artifact'];
