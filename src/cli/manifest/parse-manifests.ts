/**
 * Parses and checks manifests, for the command line and the dashboard. Each error has a file, a
 * line, a column and a field.
 */

import { limits } from '../../core/base/limits/limits.ts';
import { DEFAULT_NAMESPACE } from '../../core/base/namespaces.ts';
import { ok, type Result, refused } from '../../core/base/result.ts';
import { convertForeign } from '../../core/kinds/convert-foreign.ts';
import { DEFINITION_KIND } from '../../core/kinds/custom/schema.ts';
import type { Resource } from '../../core/kinds/kind.ts';
import { isCustomKind, KINDS, kindNamed } from '../../core/kinds/registry.ts';
import { serviceKind } from '../../core/kinds/service/kind.ts';
import { CodedError, type ErrorDetail } from '../../core/model/errors.ts';
import { fullNameOf } from '../../core/model/names.ts';
import { API_VERSION } from '../../core/model/spec/service.ts';
import { type Finding, validate } from '../../core/model/validation.ts';
import { PROJECT_FORMAT } from '../../features/manifest-formats.ts';
import {
  type DocumentPath,
  parseYamlDocuments,
  type YamlDocument,
} from '../../formats/yaml-documents.ts';
import { applicationKind } from '../../services/applications/core/kind.ts';
import { gatherMembers, insertMembers } from './application-members.ts';
import type { ManifestSource } from './manifest-source.ts';
import { readModuleFile } from './module-file.ts';
import type { PlacedResource, ProjectFlags } from './project-format.ts';
import { findUnsupportedFormat } from './unsupported-formats.ts';

export interface Manifest {
  readonly resource: Resource;
  readonly file: string;
  readonly line: number;
  /** For an artifact, the local file or folder that `apply` uploads first. */
  readonly contentsPath?: string | undefined;
  /** For an application, the sources of its `spec.resources`, with their names as written. */
  readonly members?: readonly Manifest[] | undefined;
  /** See `PlacedResource`. */
  readonly localWork?: unknown;
  readonly survey?: readonly Resource[] | undefined;
  readonly findSiteImages?: (() => string[]) | undefined;
}

export interface ParseOptions extends ProjectFlags {
  /** Lists the orchestrator's custom kinds. Called only if the files use `unknown` ones. */
  readonly listKinds?: (unknown: readonly string[]) => Promise<readonly string[]>;
}

/** A file, with the kinds that its documents may have. */
interface Source extends ManifestSource {
  readonly kinds: readonly string[];
}

/**
 * Parses and validates the manifests. Throws `invalid_manifest` with the errors of all files, or
 * `too_large`. Calls `onNote` for each field of a Compose file that has no effect. The resources
 * get full names, using `namespace` for those that specify none. Names inside their specs are left
 * unchanged.
 */
export async function parseManifests(
  sources: readonly ManifestSource[],
  onNote: (note: ErrorDetail) => void,
  namespace = DEFAULT_NAMESPACE,
  flags: ParseOptions = {},
): Promise<Manifest[]> {
  const manifests: Manifest[] = [];
  const seen = new Map<string, Manifest>();
  const outcomes = await readSources(sources, onNote, flags);
  const problems = outcomes.flatMap((outcome) => (outcome.ok ? [] : outcome.error));
  const gathered = gatherMembers(outcomes.flatMap((outcome) => (outcome.ok ? outcome.value : [])));
  // An application may have no members only because they are invalid.
  if (!gathered.ok && problems.length === 0) problems.push(...gathered.error);
  for (const placed of gathered.ok ? gathered.value : []) {
    const whole = insertMembers(placed, namespace);
    if (!whole.ok) {
      problems.push(...whole.error);
      continue;
    }
    const resource = withFullName(whole.value.resource, namespace);
    const manifest = manifestOf({ ...whole.value, resource });
    const { kind, metadata } = resource;
    const first = seen.get(`${kind}/${metadata.name}`);
    if (first)
      problems.push({
        ...placed.place,
        message: `${kind} ${metadata.name} is already defined in ${first.file}:${first.line}`,
      });
    else seen.set(`${kind}/${metadata.name}`, manifest);
    manifests.push(manifest);
  }
  if (problems.length > 0) throw new CodedError('invalid_manifest', '', problems);
  if (manifests.length > limits.manifestDocuments)
    throw new CodedError(
      'too_large',
      `the files contain ${manifests.length} resources; the maximum is ${limits.manifestDocuments}`,
    );
  return manifests;
}

type ReadResources = Result<readonly PlacedResource[], readonly ErrorDetail[]>;

/** Reads each document of the manifests, and then each project as a whole. */
async function readSources(
  sources: readonly ManifestSource[],
  onNote: (note: ErrorDetail) => void,
  flags: ParseOptions,
): Promise<ReadResources[]> {
  const outcomes: ReadResources[] = [];
  const projects = new Map<string | undefined, ManifestSource[]>();
  const parsed = sources.map((source) => ({ source, documents: parseSource(source) }));
  const kinds = await findKinds(
    parsed.flatMap(({ documents }) => (documents.ok ? documents.value : [])),
    flags,
  );
  for (const { documents, source } of parsed) {
    const first = documents.ok ? documents.value[0]?.value : undefined;
    if (source.listing || PROJECT_FORMAT.matches(source.text, first))
      projects.set(source.projectKey, [...(projects.get(source.projectKey) ?? []), source]);
    else if (!documents.ok) outcomes.push(documents);
    else if (documents.value.length === 0)
      outcomes.push(refused([{ file: source.name, field: '', message: 'is empty' }]));
    else
      for (const document of documents.value)
        outcomes.push(await readResources({ ...source, kinds }, document));
  }
  const { label, perSite, profile, projectName } = flags;
  if (projects.size === 0 && (label ?? perSite ?? profile ?? projectName) !== undefined)
    throw new CodedError(
      'invalid_request',
      '--project-name, --profile, --per-site and --label are only for Compose files',
    );
  for (const files of projects.values()) {
    const project = await PROJECT_FORMAT.read(files, onNote, flags);
    outcomes.push(project.ok ? ok([project.value]) : project);
  }
  return outcomes;
}

async function findKinds(documents: readonly YamlDocument[], { listKinds }: ParseOptions) {
  const manifests = documents
    .map(({ value }) => value)
    .filter(isObject)
    .filter(({ apiVersion }) => apiVersion === API_VERSION);
  const declared = manifests.flatMap(({ kind, metadata }) =>
    kind === DEFINITION_KIND && isObject(metadata) ? String(metadata.name) : [],
  );
  const unknown = manifests
    .map(({ kind }) => String(kind))
    .filter((kind) => isCustomKind(kind) && !declared.includes(kind));
  const registered = unknown.length > 0 ? ((await listKinds?.(unknown)) ?? []) : [];
  const custom = new Set([...declared, ...registered].filter(isCustomKind));
  return [...KINDS.map(({ kind }) => kind), ...custom];
}

function parseSource({
  name,
  text,
}: ManifestSource): Result<YamlDocument[], readonly ErrorDetail[]> {
  const documents = parseYamlDocuments(name, text);
  const unsupported = findUnsupportedFormat(name, text, documents.ok ? documents.value : []);
  return unsupported ? refused([unsupported]) : documents;
}

function manifestOf({ locate: _, members, place, ...read }: PlacedResource): Manifest {
  return { ...read, file: place.file ?? '', ...(members && { members: members.map(manifestOf) }) };
}

function withFullName(resource: Resource, namespace: string): Resource {
  const { kind, metadata } = resource;
  if (!kindNamed(kind)?.isNamespaced) return resource;
  return {
    ...resource,
    metadata: { name: fullNameOf(metadata, namespace), labels: metadata.labels },
  };
}

async function readResources(source: Source, document: YamlDocument): Promise<ReadResources> {
  const { start, value } = document;
  const where = {
    line: start.line,
    place: at(source, document, ['metadata', 'name'], ''),
    locate: (finding: Finding) => placed(source, document, finding),
  };
  const converted = convertForeign(value);
  if (converted) {
    if (!converted.ok) return refused(converted.error.map(where.locate));
    const all = converted.value.map((manifest) => checked(source, document, manifest));
    const problems = all.flatMap((read) => (read.ok ? [] : read.error));
    if (problems.length > 0) return refused(problems);
    return ok(all.flatMap((read) => (read.ok ? { resource: read.value, ...where } : [])));
  }
  if (isObject(value) && value.kind === applicationKind.kind && isObject(value.spec)) {
    const { resources, ...spec } = value.spec;
    if (Array.isArray(resources)) {
      const read = await readDocument(source, { ...document, value: { ...value, spec } });
      if (!read.ok) return read;
      const members = await readMembers(source, document, resources);
      return members.ok
        ? ok([{ resource: read.value, members: members.value, ...where }])
        : members;
    }
  }
  if (!isObject(value) || !hasBuiltInSpec(value) || !hasModuleFile(value.spec)) {
    const read = await readDocument(source, document);
    return read.ok ? ok([{ resource: read.value, ...where }]) : read;
  }
  const owner = isObject(value.metadata) ? String(value.metadata.name) : '';
  const module = await readModuleFile(source.files, owner, value.spec);
  if (!module.ok) return refused([at(source, document, ['spec', 'moduleFile'], module.error)]);
  const { artifact, contentsPath, spec } = module.value;
  const read = await readDocument(source, { ...document, value: { ...value, spec } });
  if (!read.ok) return read;
  return ok([
    {
      resource: {
        ...artifact,
        metadata: { ...artifact.metadata, namespace: read.value.metadata.namespace },
      },
      contentsPath,
      ...where,
    },
    { resource: read.value, ...where },
  ]);
}

/** Reads each entry of `spec.resources` like a manifest, so that it can refer to local files. */
async function readMembers(
  source: Source,
  application: YamlDocument,
  values: readonly unknown[],
): Promise<ReadResources> {
  const outcomes: ReadResources[] = [];
  for (const [index, value] of values.entries()) {
    const placeOf: YamlDocument['placeOf'] = (path, ofKey) =>
      application.placeOf(['spec', 'resources', index, ...path], ofKey);
    outcomes.push(await readResources(source, { value, placeOf, start: placeOf([], false) }));
  }
  const problems = outcomes.flatMap((outcome) => (outcome.ok ? [] : outcome.error));
  if (problems.length > 0) return refused(problems);
  return ok(outcomes.flatMap((outcome) => (outcome.ok ? outcome.value : [])));
}

/** The fields of a custom kind never refer to local files, whatever their names are. */
function hasBuiltInSpec<Fields extends Record<string, unknown>>(
  value: Fields,
): value is Fields & { spec: Record<string, unknown> } {
  return isObject(value.spec) && !isCustomKind(String(value.kind));
}

function hasModuleFile({ moduleFile, runtime }: Record<string, unknown>): boolean {
  return runtime === 'wasm' && moduleFile !== undefined;
}

type Read = Result<Resource, readonly ErrorDetail[]>;

async function readDocument(source: Source, document: YamlDocument): Promise<Read> {
  if (!isObject(document.value))
    return refused([
      at(source, document, [], 'expected a resource: apiVersion, kind, metadata and spec'),
    ]);
  const header = checkHeader(source, document, document.value);
  if (header.length > 0) return refused(header);
  const { kind } = document.value;
  const complete = kind === 'Secret' ? withDataFiles : withScript;
  const read = await complete(source, document, document.value);
  return read.ok ? checked(source, document, read.value) : read;
}

function checked(source: ManifestSource, document: YamlDocument, value: unknown): Read {
  const { schema } = kindNamed(String((value as { kind?: unknown }).kind)) ?? serviceKind;
  const outcome = validate(schema, value);
  return outcome.ok
    ? ok(outcome.value)
    : refused(outcome.error.map((finding) => placed(source, document, finding)));
}

/**
 * Validates the header of a manifest before its other fields, so that a file meant for another
 * system causes one error rather than one per field.
 */
function checkHeader(
  source: Source,
  document: YamlDocument,
  value: Record<string, unknown>,
): ErrorDetail[] {
  const problems: ErrorDetail[] = [];
  const { apiVersion, kind } = value;
  if (apiVersion === undefined)
    problems.push(at(source, document, ['apiVersion'], `is missing; expected ${API_VERSION}`));
  else if (apiVersion !== API_VERSION)
    problems.push(
      at(source, document, ['apiVersion'], `expected ${API_VERSION}, got ${show(apiVersion)}`),
    );
  if (kind === undefined)
    problems.push(
      at(source, document, ['kind'], `is missing; known kinds: ${source.kinds.join(', ')}`),
    );
  else if (typeof kind !== 'string' || !source.kinds.includes(kind))
    problems.push(
      at(
        source,
        document,
        ['kind'],
        `unknown kind ${show(kind)}; known kinds: ${source.kinds.join(', ')}`,
      ),
    );
  return problems;
}

type Complete = Result<Record<string, unknown>, readonly ErrorDetail[]>;

/** Replaces `scriptFile` with `script`, because the API has only `script`. */
async function withScript(
  source: ManifestSource,
  document: YamlDocument,
  value: Record<string, unknown>,
): Promise<Complete> {
  if (!hasBuiltInSpec(value) || value.spec.scriptFile === undefined) return ok(value);
  const { spec } = value;
  if (spec.runtime !== 'python' && spec.runtime !== 'javascript') return ok(value);
  const place = ['spec', 'scriptFile'];
  const { scriptFile, ...rest } = spec;
  if (rest.script !== undefined)
    return refused([at(source, document, place, 'use either script or scriptFile, not both')]);
  const script = await readTextFile(source, document, place, scriptFile, limits.scriptBytes);
  return script.ok ? ok({ ...value, spec: { ...rest, script: script.value } }) : script;
}

/** Adds the contents of `dataFiles` to `data`, because the API has only `data`. */
async function withDataFiles(
  source: ManifestSource,
  document: YamlDocument,
  value: Record<string, unknown>,
): Promise<Complete> {
  const { spec } = value;
  if (!isObject(spec) || !isObject(spec.dataFiles)) return ok(value);
  const { dataFiles, data = {}, ...rest } = spec;
  if (!isObject(data)) return ok(value);
  const texts: Record<string, string> = {};
  for (const [key, path] of Object.entries(dataFiles)) {
    const place = ['spec', 'dataFiles', key];
    if (data[key] !== undefined)
      return refused([at(source, document, place, 'is also in data; use only one of them')]);
    const text = await readTextFile(source, document, place, path, limits.secretBytes);
    if (!text.ok) return text;
    texts[key] = text.value;
  }
  return ok({ ...value, spec: { ...rest, data: { ...data, ...texts } } });
}

/**
 * Reads a file that a manifest refers to. `place` is the position of the field that names the file,
 * for errors.
 */
async function readTextFile(
  source: ManifestSource,
  document: YamlDocument,
  place: DocumentPath,
  file: unknown,
  maxBytes: number,
): Promise<Result<string, readonly ErrorDetail[]>> {
  const problem = (message: string) => refused([at(source, document, place, message)]);
  if (typeof file !== 'string' || file === '') return problem('expected the path of a file');
  const text = await source.files.readText(file, maxBytes);
  return text.ok ? text : problem(`${file} ${text.error}`);
}

function placed(source: ManifestSource, document: YamlDocument, finding: Finding): ErrorDetail {
  const ofKey = finding.message.startsWith('unknown field');
  return {
    file: source.name,
    ...document.placeOf(finding.path, ofKey),
    field: finding.field,
    message: finding.message,
  };
}

function at(
  source: ManifestSource,
  document: YamlDocument,
  path: DocumentPath,
  message: string,
): ErrorDetail {
  return { file: source.name, ...document.placeOf(path, false), field: path.join('.'), message };
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function show(value: unknown): string {
  return (JSON.stringify(value) ?? 'nothing').slice(0, 64);
}
