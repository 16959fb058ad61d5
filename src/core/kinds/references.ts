/**
 * The fields of specs that name other resources. Users write these names relative to the namespace
 * of their resource, and views show them so. The log has full names. references.test.ts finds
 * fields that are missing here.
 *
 *  NS1. A name in a spec means another namespace only if it says so.
 *  NS2. Only services, artifacts and objects can be named from another namespace.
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

/** What a field names. `cluster`: `TOPOLOGY/REGION/CLUSTER`. `output`: an object to write. */
type Named =
  | 'config'
  | 'secret'
  | 'artifact'
  | 'service'
  | 'task'
  | 'queue'
  | 'cluster'
  | 'object'
  | 'output';

/** By the path of the field. `*` stands for each element of a list. */
type ReferenceFields = Readonly<Record<string, Named>>;

const OF_RUNTIME: ReferenceFields = {
  'artifacts.*.name': 'artifact',
  imageLogin: 'secret',
  imageArchive: 'artifact',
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
};

/** For each kind with namespaces. */
export const REFERENCE_FIELDS: Readonly<Record<string, ReferenceFields>> = {
  Service: {
    ...OF_PROGRAM,
    ...Object.fromEntries(
      Object.entries(OF_RUNTIME).map(([path, named]) => [`variants.*.${path}`, named]),
    ),
    'uses.*.service': 'service',
  },
  Task: {
    ...OF_PROGRAM,
    queue: 'queue',
    'after.*': 'task',
    'inputs.*.object': 'object',
    'outputs.*.object': 'output',
  },
  Topology: { queue: 'queue' },
  ScalingPolicy: { cluster: 'cluster' },
  Artifact: {},
  Config: {},
  Queue: {},
  Secret: {},
};

interface Reference {
  readonly named: Named;
  readonly name: string;
  readonly path: Finding['path'];
}

/** How one form of names gets and loses its namespace. */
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

/** `spec`: as a user has written it for a resource in `namespace`. */
export function withFullNames<Spec>(kind: string, spec: Spec, namespace: string): Spec {
  return mapReferences(kind, spec, ({ name, named }) => formOf(named).full(name, namespace));
}

/** The inverse of `withFullNames`. */
export function withRelativeNames<Spec>(kind: string, spec: Spec, namespace: string): Spec {
  if (namespace === DEFAULT_NAMESPACE) return spec;
  return mapReferences(kind, spec, ({ name, named }) => formOf(named).relative(name, namespace));
}

/** What a spec with full names uses of other namespaces. */
export function foreignReferences(kind: string, spec: unknown, namespace: string): Reference[] {
  const found: Reference[] = [];
  mapReferences(kind, spec, (reference) => {
    if (formOf(reference.named).namespaceOf(reference.name) !== namespace) found.push(reference);
    return reference.name;
  });
  return found;
}

function mapReferences<Spec>(kind: string, spec: Spec, map: (one: Reference) => string): Spec {
  let mapped: unknown = spec;
  for (const [field, named] of Object.entries(REFERENCE_FIELDS[kind] ?? {}))
    mapped = mapField(mapped, field.split('.'), [], (name, path) => map({ named, name, path }));
  // Only texts were replaced, by texts.
  return mapped as Spec;
}

/** Copies only what changes. */
function mapField(
  value: unknown,
  [step, ...rest]: readonly string[],
  path: Reference['path'],
  map: (name: string, path: Reference['path']) => string,
): unknown {
  if (step === undefined) return typeof value === 'string' ? map(value, path) : value;
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    const mapped = value.map((element, at) => mapField(element, rest, [...path, at], map));
    return mapped.every((element, at) => element === value[at]) ? value : mapped;
  }
  const before: unknown = Reflect.get(value, step);
  const after = mapField(before, rest, [...path, step], map);
  return after === before ? value : { ...value, [step]: after };
}
