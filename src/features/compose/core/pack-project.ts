/** Packs what a per-site project reads on the user's machine, for the orchestrator to convert. */
import { isEqual } from '../../../core/base/equal.ts';
import { ok, type Result } from '../../../core/base/result.ts';
import type { FileTree } from '../../../core/model/file-tree.ts';
import type { ProjectSource } from '../../../services/applications/core/project-source.ts';
import { type ComposeApplication, type ComposeInput, convertCompose } from './convert.ts';
import type { ComposeFinding } from './field.ts';
import { isText } from './project-files.ts';

type TreeEntry = NonNullable<ProjectSource['tree']>[number];

export interface PackedProject extends ComposeApplication {
  /** Set for a per-site project, whose `manifests` must then not be applied. */
  readonly source?: ProjectSource;
  /** The services whose builds read a variable that only sites can have. */
  readonly unbuildable?: readonly string[];
  /** Lists the services whose image reads such a variable. It converts the project again. */
  readonly findSiteImages?: () => string[];
}

/** A value that is valid in most fields, including ports, tags and amounts. */
const STAND_IN = '1';

/**
 * Like `convertCompose`. A per-site project is only surveyed, because its variables may exist only
 * at the sites, and the orchestrator reports its errors.
 */
export function packProject(given: ComposeInput): Result<PackedProject, readonly ComposeFinding[]> {
  const input = { parsedFiles: new Map(), ...given };
  const entries = new Map<string, TreeEntry>();
  const recorded = { ...input, tree: input.tree && recordTree(input.tree, entries) };
  const used = new Set<string>();
  const plain = convertCompose(recorded, used);
  if (plain.ok && !plain.value.isPerSite) return plain;
  const survey = convertCompose({ ...recorded, standIn: STAND_IN }, used);
  const outcome = plain.ok ? plain : survey;
  if (!outcome.ok) return input.target?.isPerSite ? survey : plain;
  if (!outcome.value.isPerSite) return plain;
  const { fileSettings, labels, project, secret } = outcome.value;
  const { shell = {} } = input.variables;
  const values = [...used].sort().flatMap((name) => {
    const value = Object.hasOwn(shell, name) ? shell[name] : undefined;
    return value === undefined ? [] : [[name, value] as const];
  });
  const source = {
    revision: 2 as const,
    project,
    files: input.files.map(({ path, text }) => ({ path, text })),
    envFiles: input.envFiles && [...input.envFiles],
    outerEnvFile: input.outerEnvFile,
    fileSettings,
    tree: input.tree ? [...entries.values()] : undefined,
    shell: Object.fromEntries(values),
    profiles: input.profiles && [...input.profiles],
    labels,
    secret,
  };
  // Only the orchestrator knows which variables are not set.
  const notes = outcome.value.notes.filter(({ message }) => !UNSET_NOTE.test(message));
  const unbuildable = findUnbuildable(input, survey);
  const findSiteImages = () => {
    const other = imagesOf(convertCompose({ ...input, standIn: `${STAND_IN}0` }));
    return [...imagesOf(survey)].flatMap(([name, image]) =>
      (other.get(name) ?? image) === image ? [] : name,
    );
  };
  return ok({ ...outcome.value, notes, source, unbuildable, findSiteImages });
}

/** Surveys the project again with another stand-in, which changes exactly these builds. */
function findUnbuildable(input: ComposeInput, survey: ReturnType<typeof convertCompose>): string[] {
  if (!survey.ok || survey.value.builds.length === 0) return [];
  const other = convertCompose({ ...input, standIn: `${STAND_IN}0` });
  const others = other.ok ? other.value.builds : [];
  return survey.value.builds.flatMap((build) =>
    others.some((one) => isEqual({ ...one, image: build.image }, build)) ? [] : build.service,
  );
}

/** By service, except for those that are built. */
function imagesOf(survey: ReturnType<typeof convertCompose>): Map<string, unknown> {
  const { builds = [], manifests = [] } = survey.ok ? survey.value : {};
  return new Map(
    manifests
      .filter(({ resource }) => !builds.some(({ service }) => service === resource.metadata.name))
      .map(({ resource }) => [resource.metadata.name, Object(resource.spec).image]),
  );
}

const UNSET_NOTE = /^the variable \w+ is not set/;

function recordTree(tree: FileTree, entries: Map<string, TreeEntry>): FileTree {
  const entryOf = (path: string): TreeEntry => {
    const entry = entries.get(path) ?? { path, facts: tree.factsOf(path) };
    entries.set(path, entry);
    return entry;
  };
  return {
    factsOf: (path) => entryOf(path).facts,
    readText(path, isLenient) {
      const text = tree.readText(path, isLenient);
      if (text !== null && (isLenient || isText(text))) entryOf(path).text = text;
      return text;
    },
  };
}

/** The part of the project's folder that `packProject` has recorded. */
export function unpackTree({ tree }: ProjectSource): FileTree | null {
  if (!tree) return null;
  const entries = new Map(tree.map((entry) => [entry.path, entry]));
  return {
    covers: (path) => entries.has(path),
    factsOf: (path) => entries.get(path)?.facts ?? null,
    readText: (path) => entries.get(path)?.text ?? null,
  };
}
