/**
 * The variables of a project, and the `COMPOSE_*` variables among them that steer Docker Compose
 * itself (its manual, "Pre-defined environment variables"). Any other name is an ordinary variable.
 */
import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { FileTree } from '../../../core/model/file-tree.ts';
import { readEnvFile } from './env-file.ts';
import {
  type ComposeField,
  type ComposeFinding,
  ComposeFindings,
  ConversionStopped,
  startOf,
  stopAtProblems,
} from './field.ts';
import { type ProjectFile, ProjectFiles } from './project-files.ts';
import {
  createScope,
  describeSecretMisuse,
  type VariableLayers,
  VariableScope,
  type VariableValue,
} from './variables.ts';

type SettingRule =
  /** Chooses files on the user's machine, so it cannot differ by site. */
  | 'files'
  /** Is read by each conversion. */
  | 'project'
  /** Cannot change what runs. */
  | 'none'
  /** With this value, it asks to keep the services that the files no longer list. */
  | { readonly keepsOrphansIf: boolean };

const SETTINGS = {
  COMPOSE_DISABLE_ENV_FILE: 'files',
  COMPOSE_ENV_FILES: 'files',
  COMPOSE_FILE: 'files',
  COMPOSE_PATH_SEPARATOR: 'files',
  COMPOSE_COMPATIBILITY: 'project',
  COMPOSE_PROFILES: 'project',
  COMPOSE_PROJECT_NAME: 'project',
  COMPOSE_IGNORE_ORPHANS: { keepsOrphansIf: true },
  COMPOSE_REMOVE_ORPHANS: { keepsOrphansIf: false },
  // Output.
  COMPOSE_ANSI: 'none',
  COMPOSE_MENU: 'none',
  COMPOSE_PROGRESS: 'none',
  COMPOSE_STATUS_STDOUT: 'none',
  // How the engine and the builder are called.
  COMPOSE_API_VERSION: 'none',
  COMPOSE_BAKE: 'none',
  COMPOSE_DOCKER_CLI_BUILD: 'none',
  COMPOSE_HTTP_TIMEOUT: 'none',
  COMPOSE_INTERACTIVE_NO_CLI: 'none',
  COMPOSE_PARALLEL_LIMIT: 'none',
  COMPOSE_TLS_VERSION: 'none',
  // Paths with a drive letter and remote files are refused anyway, and nothing is watched.
  COMPOSE_CONVERT_WINDOWS_PATHS: 'none',
  COMPOSE_EXPERIMENTAL: 'none',
  COMPOSE_EXPERIMENTAL_GIT_REMOTE: 'none',
  COMPOSE_EXPERIMENTAL_OCI_REMOTE: 'none',
  COMPOSE_EXPERIMENTAL_WATCH_TAR: 'none',
  COMPOSE_FORCE_WINDOWS_HOST: 'none',
} as const satisfies Record<string, SettingRule>;

type SettingName = keyof typeof SETTINGS;

/** The values of the variables that choose files. */
export type FileSettings = Readonly<Record<string, string>>;

export interface VariableSources {
  readonly variables: VariableLayers;
  /** The files of `COMPOSE_ENV_FILES`, which replace `.env`. Later ones override earlier ones. */
  readonly envFiles?: readonly ProjectFile[] | undefined;
  /** A `.env` whose `COMPOSE_FILE` leads to another folder. It overrides that folder's `.env`. */
  readonly outerEnvFile?: ProjectFile | undefined;
}

/** Adds the variables of the files below those of `scope`. */
export function withEnvFiles(
  scope: VariableScope,
  files: readonly (ProjectFile | undefined)[],
  user: ComposeField,
): VariableScope {
  const values = new Map<string, VariableValue>();
  for (const file of files) if (file) readEnvFile(file, user, values, { lookUp: scope.get });
  stopAtProblems(user);
  return scope.withDefaults(values);
}

export function readDotEnv(files: ProjectFiles, user: ComposeField, folder = '') {
  return files.read(user.with('.env'), { isLenient: true, isRequired: false, folder });
}

/** Its methods stop the conversion at `start` if a value cannot be used. */
export class ProjectVariables {
  /** The project's `.env`, if it was read. */
  readonly dotEnv: ProjectFile | undefined;
  readonly #start: ComposeField;
  #scope: VariableScope;

  constructor(start: ComposeField, files: ProjectFiles, sources: VariableSources) {
    const given = start.origin.document.variables;
    this.#start = start;
    this.#scope = withEnvFiles(given, sources.envFiles ?? [], start);
    if (sources.envFiles) return;
    const isDisabled = () => this.flag('COMPOSE_DISABLE_ENV_FILE');
    if (!isDisabled()) this.#scope = withEnvFiles(this.#scope, [sources.outerEnvFile], start);
    this.dotEnv = isDisabled() ? undefined : readDotEnv(files, start);
    this.#scope = withEnvFiles(this.#scope, [this.dotEnv], start);
    // Docker Compose still takes its own settings from a `.env` that disables itself.
    const all = this.#scope;
    if (isDisabled())
      this.#scope = new VariableScope((name) =>
        (name.startsWith('COMPOSE_') ? all : given).get(name),
      );
  }

  get scope(): VariableScope {
    return this.#scope;
  }

  text(name: SettingName): string | undefined {
    const value = this.#scope.get(name);
    return value?.isSecret ? this.#start.stop(describeSecretMisuse(name)) : value?.text;
  }

  flag(name: SettingName): boolean | undefined {
    const text = this.text(name)?.trim();
    if (!text) return undefined;
    if (/^(1|t|true|y)$/i.test(text)) return true;
    return /^(0|f|false)$/i.test(text) ? false : this.#start.stop(`${name} must be true or false`);
  }

  /** Refuses the settings that Tendril cannot follow. */
  refuseUnsupported(): void {
    for (const [name, rule] of listSettings())
      if (typeof rule === 'object' && this.flag(name) === rule.keepsOrphansIf)
        this.#start.stop(
          `${name}=${rule.keepsOrphansIf} is not supported, because apply removes the services that the files do not list: unset it, and give other projects their own names`,
        );
  }

  /** Refuses values other than `chosen`, with which the user's machine has chosen the files. */
  readFileSettings(chosen: FileSettings | undefined): FileSettings {
    const settings: Record<string, string> = {};
    for (const [name] of listSettings().filter(([, rule]) => rule === 'files')) {
      const text = this.text(name);
      if (chosen && text !== chosen[name])
        this.#start.stop(`${name} cannot differ by site, because all sites have the same files`);
      if (text !== undefined) settings[name] = text;
    }
    return settings;
  }
}

function listSettings(): [SettingName, SettingRule][] {
  return Object.entries(SETTINGS) as [SettingName, SettingRule][]; // the keys of the table
}

interface ListedFiles {
  readonly paths: readonly string[];
  /** The folder's `.env`, if it was read. */
  readonly envFile: string | undefined;
}

/** The paths in `COMPOSE_FILE`, if it is set. `separator` is the default of the user's system. */
export function listComposeFiles(
  tree: FileTree,
  sources: VariableSources,
  separator: string,
): Result<ListedFiles | undefined, readonly ComposeFinding[]> {
  // The other variables may have values only at the sites.
  const findings = new ComposeFindings('', false);
  const scope = createScope(sources.variables, new Set());
  const start = startOf({ file: '.env', findings, folder: '', variables: scope });
  try {
    const variables = new ProjectVariables(start, new ProjectFiles(tree), sources);
    const listed = variables.text('COMPOSE_FILE');
    const paths = listed?.split(variables.text('COMPOSE_PATH_SEPARATOR') || separator);
    return ok(paths && { paths, envFile: variables.dotEnv?.path });
  } catch (error) {
    if (!(error instanceof ConversionStopped)) throw error;
    return refused([...findings.problems.values()]);
  }
}
