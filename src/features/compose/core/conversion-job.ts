/**
 * The conversion of a per-site project for one set of values. Both the job and its result are JSON,
 * because an orchestrator runs jobs in another process (ADR 0020).
 */
import { ok, type Result } from '../../../core/base/result.ts';
import type { Resource } from '../../../core/kinds/kind.ts';
import type { ProjectSource } from '../../../services/applications/core/project-source.ts';
import { convertCompose } from './convert.ts';
import type { ComposeField, ComposeFinding } from './field.ts';
import { unpackTree } from './pack-project.ts';
import type { ParsedFiles } from './parse-yaml.ts';
import type { VariableLayers } from './variables.ts';

export interface ConversionJob {
  readonly source: ProjectSource;
  readonly variables: Omit<VariableLayers, 'shell'>;
  /** Asks for the `origins` of the manifests, which are two thirds of a result. */
  readonly needsOrigins?: boolean;
}

type Place = ComposeField['place'];

/** The parts of a `ComposeApplication` that an orchestrator needs. */
export interface ConvertedProject {
  readonly name: string;
  readonly isSpread: boolean;
  readonly manifests: readonly ConvertedManifest[];
  readonly unset: readonly (readonly [variable: string, Place])[];
}

export interface ConvertedManifest {
  readonly resource: Resource;
  readonly place: Place;
  readonly origins: Readonly<Record<string, Place>> | undefined;
}

export interface ConversionResult {
  readonly outcome: Result<ConvertedProject, readonly ComposeFinding[]>;
  /** The variables that were looked up, sorted. */
  readonly used: readonly string[];
}

/** Yields jobs, and is resumed with the result of each. */
export type ConversionSteps<Value> = Generator<ConversionJob, Value, ConversionResult>;

const parsedSources = new WeakMap<ProjectSource, ParsedFiles>();

/** Jobs with the same `source` object parse its files only once. */
export function runConversionJob(job: ConversionJob): ConversionResult {
  const { needsOrigins, source, variables } = job;
  const parsedFiles = parsedSources.get(source) ?? new Map();
  parsedSources.set(source, parsedFiles);
  const input = {
    parsedFiles,
    isFirstRevision: source.revision === undefined,
    tree: unpackTree(source),
    files: source.files,
    envFiles: source.envFiles,
    outerEnvFile: source.outerEnvFile,
    fileSettings: source.fileSettings,
    variables: { ...variables, shell: source.shell ?? {} },
    profiles: source.profiles,
    name: source.project,
    target: { isPerSite: true },
  };
  const names = new Set<string>();
  const outcome = convertCompose(input, names);
  const used = [...names].sort();
  if (!outcome.ok) return { outcome, used };
  const { isSpread, name, unset } = outcome.value;
  const manifests = outcome.value.manifests.map(({ origins, place, resource }) => ({
    resource,
    place,
    origins: needsOrigins
      ? Object.fromEntries([...origins].map(([key, one]) => [key, one.place]))
      : undefined,
  }));
  return { outcome: ok({ isSpread, manifests, name, unset: [...unset] }), used };
}
