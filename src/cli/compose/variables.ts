/** The environment and the labels of a service. */
import { parseEnvFile } from './env-file.ts';
import { InterpolationError, type Variables } from './interpolate.ts';
import type { Place } from './place.ts';
import type { ComposeService } from './schema.ts';

/** File contents, keyed by their path as written in the Compose file. */
export type FileTexts = ReadonlyMap<string, string>;

export interface EnvFile {
  readonly path: string;
  readonly need: 'always' | 'ifPresent';
  readonly isRaw: boolean;
  readonly place: Place;
}

export function envFilesOf({ env_file: files = [] }: ComposeService, place: Place): EnvFile[] {
  return [files].flat().map((file, index) => {
    const at = typeof files === 'string' ? place.at('env_file') : place.at('env_file', index);
    return typeof file === 'string'
      ? { path: file, need: 'always', isRaw: false, place: at }
      : {
          path: file.path,
          need: file.required ? 'always' : 'ifPresent',
          isRaw: file.format === 'raw',
          place: at,
        };
  });
}

/**
 * Builds a service's environment. Names that are listed without a value take it from `variables`,
 * the user's own variables.
 */
export function environmentOf(
  service: ComposeService,
  place: Place,
  { files, variables }: { readonly files: FileTexts; readonly variables: Variables },
): Record<string, string> {
  const environment: Record<string, string> = {};
  for (const { isRaw, path, place: at } of envFilesOf(service, place))
    try {
      const text = files.get(path) ?? '';
      Object.assign(environment, isRaw ? rawVariables(text) : parseEnvFile(text, variables));
    } catch (error) {
      if (!(error instanceof InterpolationError)) throw error;
      at.refuse(`${path} ${error.message}`);
    }
  for (const [name, value] of assignmentsOf(service.environment)) {
    const known = value ?? variables[name];
    if (known === undefined) delete environment[name];
    else environment[name] = known;
  }
  return environment;
}

function rawVariables(text: string): Record<string, string> {
  const lines = text.split(/\r?\n/).filter((line) => line.includes('=') && !/^\s*#/.test(line));
  return Object.fromEntries(assignmentsOf(lines).map(([name, value]) => [name, value ?? '']));
}

/** Parses `[NAME=value, NAME]` or `{ NAME: value }`. A name without a value maps to null. */
export function assignmentsOf(
  written: ComposeService['environment'],
): [name: string, value: string | null][] {
  if (!Array.isArray(written)) return Object.entries(written);
  return written.map((text) => {
    const at = text.indexOf('=');
    return at < 0 ? [text, null] : [text.slice(0, at), text.slice(at + 1)];
  });
}
