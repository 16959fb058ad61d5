/**
 * Converts a Docker Compose project to Tendril manifests (docs/how-to/compose.md, ADR 0023). It
 * follows the Compose Specification, and Docker Compose where the specification is silent. The
 * result depends only on the input, so the command line and an orchestrator get the same one.
 */
import type { Intent } from '../../../changes/core/intent.ts';
import { toName } from '../../../core/base/ids.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { Resource } from '../../../core/kinds/kind.ts';
import { secretSchema } from '../../../core/kinds/secret/schema.ts';
import type { FileTree } from '../../../core/model/file-tree.ts';
import { writableFoldersOf } from '../../../core/model/spec/host-folders.ts';
import { API_VERSION, serviceSchema } from '../../../core/model/spec/service.ts';
import { formatPath, validate } from '../../../core/model/validation.ts';
import { convertImage, type ImageBuild } from './builds.ts';
import { convertContainer } from './container.ts';
import { convertContents } from './contents.ts';
import { ApplicationDraft, ManifestDraft, type ProjectUpload, type VolumeSeed } from './draft.ts';
import { convertEnvironment, convertLabels } from './environment.ts';
import { type ApplicationTarget, applyExtension, readIntent, readTarget } from './extension.ts';
import {
  type ComposeField,
  type ComposeFinding,
  ComposeFindings,
  ConversionStopped,
  startOf,
  stopAtProblems,
} from './field.ts';
import { checkFields } from './field-table.ts';
import { convertDependencies, convertLifecycle, convertUpdate } from './lifecycle.ts';
import { type ComposeText, ProjectLoader } from './load-project.ts';
import { withoutDuplicates } from './merge.ts';
import { convertNetworks, type ProjectNaming } from './networks.ts';
import type { ParsedFiles } from './parse-yaml.ts';
import { convertPorts } from './ports.ts';
import { ProjectFiles } from './project-files.ts';
import { type FileSettings, ProjectVariables, type VariableSources } from './project-variables.ts';
import { convertResources } from './resources.ts';
import { convertStorage } from './storage.ts';
import { createScope } from './variables.ts';

/** Each repair of an invalid value validates its service again. */
const SURVEY_REPAIRS = 100;

export interface ComposeInput extends VariableSources {
  /** The project's folder, or null if only the Compose files themselves are available. */
  readonly tree: FileTree | null;
  /** The files of `-f`, in order. Relative paths in all of them start at the project's folder. */
  readonly files: readonly ComposeText[];
  /** For a stored project: gives files no owners, and services no derived names. */
  readonly isFirstRevision?: boolean;
  /** For a site: the result of the conversion on the user's machine. */
  readonly fileSettings?: FileSettings | undefined;
  /** Replaces the variable `COMPOSE_PROFILES`. `*` activates all profiles. */
  readonly profiles?: readonly string[] | undefined;
  /** Takes precedence over the variable `COMPOSE_PROJECT_NAME` and over `name` in the files. */
  readonly name?: string | undefined;
  /** The name of the project's folder, which is the name of the project if it has no other. */
  readonly folderName?: string | undefined;
  /** Takes precedence over `x-tendril`. */
  readonly target?: Partial<ApplicationTarget>;
  /**
   * Makes the conversion a survey of what the project reads. Variables without a value get this
   * one, invalid values are left out, and only the errors that stop the conversion are reported.
   */
  readonly standIn?: string | undefined;
  /** From the earlier conversions of this project for the same `target`. */
  readonly parsedFiles?: ParsedFiles;
}

export interface ComposeManifest {
  /** A valid Service or Secret, in parsed form. */
  readonly resource: Resource;
  readonly place: ComposeField['place'];
  /** The fields that caused the values in the spec. */
  readonly origins: ManifestDraft['origins'];
}

export interface ComposeApplication extends ApplicationTarget {
  readonly name: string;
  /** The name as Docker Compose has it, which may contain `_`. */
  readonly project: string;
  readonly fileSettings: FileSettings;
  /** Whether the services may run on different nodes. */
  readonly isSpread: boolean;
  readonly manifests: readonly ComposeManifest[];
  /** The names of the services whose profiles are not active. */
  readonly intent: Intent;
  readonly uploads: readonly ProjectUpload[];
  readonly builds: readonly ImageBuild[];
  readonly seeds: readonly VolumeSeed[];
  readonly notes: readonly ComposeFinding[];
  /** The variables that were read as empty, each with the position of its note. */
  readonly unset: ComposeFindings['unset'];
  /** The variables that were looked up, sorted. No other variable can change the result. */
  readonly variables: readonly string[];
}

/**
 * Returns the application, or at most `limits.errorDetails` errors in the order of their lines.
 * `used` receives the variables that were looked up, even if the conversion fails.
 */
export function convertCompose(
  input: ComposeInput,
  used = new Set<string>(),
): Result<ComposeApplication, readonly ComposeFinding[]> {
  const findings = new ComposeFindings(input.standIn, input.target?.isPerSite === true);
  try {
    const application = convertProject(input, findings, used);
    const variables = [...used].sort();
    const { notes, problems, unset } = findings;
    if (problems.size === 0 || input.standIn !== undefined)
      return ok({ ...application, notes: inOrder(notes), unset, variables });
  } catch (error) {
    if (!(error instanceof ConversionStopped)) throw error;
  }
  return refused(inOrder(findings.problems).slice(0, limits.errorDetails));
}

function inOrder(findings: ReadonlyMap<string, ComposeFinding>): ComposeFinding[] {
  const all = [...findings.values()];
  const files = [...new Set(all.map(({ file }) => file))];
  return all.sort(
    (a, b) =>
      files.indexOf(a.file) - files.indexOf(b.file) || a.line - b.line || a.column - b.column,
  );
}

function convertProject(input: ComposeInput, findings: ComposeFindings, used: Set<string>) {
  const files = new ProjectFiles(input.tree);
  const loader = new ProjectLoader(files, input.parsedFiles ?? new Map());
  const context = { findings, folder: '', variables: createScope(input.variables, used) };
  const start = startOf({ ...context, file: input.files[0]?.path ?? '' });
  const settings = new ProjectVariables(start, files, input);
  const variables = settings.scope;
  // A project that has been applied stays valid at its sites.
  if (!input.variables.site) settings.refuseUnsupported();
  const fileSettings = settings.readFileSettings(input.fileSettings);
  if (fileSettings.COMPOSE_ENV_FILES && !input.envFiles)
    start.note(
      'COMPOSE_ENV_FILES has no effect in .env, as in Docker Compose: set it in your shell',
    );
  const chosen = input.name ?? (settings.text('COMPOSE_PROJECT_NAME') || undefined);
  const named = chosen ?? loader.findName(input.files, { ...context, variables });
  const project = (named ?? input.folderName ?? '')
    .toLowerCase()
    .replace(/[^a-z0-9_-]/g, '')
    .replace(/^[_-]+/, '');
  // Files that shared a default name could replace each other's services.
  if (toName(project) === '')
    start.stop('the project has no name: add a line such as "name: shop" at the top of the file');
  const naming = { project, separator: settings.flag('COMPOSE_COMPATIBILITY') ? '_' : '-' };
  const scope = variables.withValue('COMPOSE_PROJECT_NAME', project);
  const listed = input.profiles ?? settings.text('COMPOSE_PROFILES')?.split(',') ?? [];
  const profiles = listed.map((profile) => profile.trim());
  const root = loader.load(input.files, { ...context, variables: scope });
  stopAtProblems(root);

  const application = new ApplicationDraft(toName(project), root, files, {
    variableSecret: input.variables.secret?.name,
    isFirstRevision: input.isFirstRevision === true,
  });
  const target = readTarget(root, input.target ?? {});
  selectServices(application, profiles);
  const builds = convertServices(application, target, naming);
  const drafts = [...application.secrets.values(), ...application.services.values()];
  return {
    ...target,
    name: application.name,
    project,
    fileSettings,
    isSpread: application.isSpread,
    manifests: drafts.flatMap(toManifest),
    intent: readIntent(application),
    uploads: [...application.uploads.values()],
    seeds: [...application.seeds.values()],
    builds,
  };
}

/** Adds the services of the active profiles, and checks their fields against the table. */
function selectServices(application: ApplicationDraft, active: readonly string[]): void {
  const { root, services } = application;
  const declared = root.at('services');
  for (const [key, written] of declared.entries()) {
    const profiles = written.at('profiles').words();
    if (profiles && !active.includes('*') && !profiles.some((name) => active.includes(name))) {
      written.note(`is skipped, because it needs the profile ${profiles.join(' or ')}`);
      continue;
    }
    const name = application.claimMember('service', key, written);
    services.set(key, new ManifestDraft('Service', name, withoutDuplicates(written)));
  }
  if (services.size === 0)
    declared.stop(
      declared.isBlank
        ? 'the project has no services'
        : 'no service is in an active profile: use --profile, or set COMPOSE_PROFILES',
    );
  if (services.size > limits.manifestDocuments)
    declared.stop(`has ${services.size}; the maximum is ${limits.manifestDocuments}`);
  const selected = declared.with(new Map([...services].map(([key, { field }]) => [key, field])));
  checkFields(root.with(new Map([...root.entries(), ['services', selected]])), '');
}

function convertServices(
  application: ApplicationDraft,
  target: ApplicationTarget,
  naming: ProjectNaming,
): ImageBuild[] {
  const drafts = [...application.services.values()];
  for (const draft of drafts) {
    convertContainer(draft, application);
    convertEnvironment(draft, application);
    convertLabels(draft, application);
    convertResources(draft);
    convertLifecycle(draft, application);
  }
  convertDependencies(application);
  convertNetworks(application, naming);
  convertStorage(application);
  return drafts.flatMap((draft) => {
    const builds = convertImage(draft, application);
    convertContents(draft, application);
    convertPorts(draft, application);
    convertUpdate(draft, checkData(draft));
    applyExtension(draft, application, target);
    return builds;
  });
}

/** Returns whether a service keeps data on its node, which only one instance may do. */
function checkData({ field, spec }: ManifestDraft): boolean {
  const [folder] = writableFoldersOf({ mounts: Array.isArray(spec.mounts) ? spec.mounts : [] });
  const data = folder ?? (spec.volumes === undefined ? undefined : 'one volume');
  if (data !== undefined && typeof spec.replicas === 'number' && spec.replicas > 1)
    field.at('volumes').refuse(`several instances cannot write to ${data}: use one instance`);
  return data !== undefined;
}

/** Validates a draft like any other manifest, and reports each error at its Compose field. */
function toManifest(draft: ManifestDraft): ComposeManifest[] {
  const { field, kind, name, origins, spec } = draft;
  const value = { apiVersion: API_VERSION, kind, metadata: { name }, spec };
  const check = () => validate(kind === 'Service' ? serviceSchema : secretSchema, value);
  let outcome = check();
  // A survey keeps the service, because `apply` compares its volumes with the deployed ones.
  const { standIn } = field.origin.document.findings;
  for (let count = 0; standIn !== undefined && count < SURVEY_REPAIRS; count += 1) {
    if (outcome.ok || !draft.replaceOrRemove(outcome.error[0]?.path.slice(1) ?? [], standIn)) break;
    outcome = check();
  }
  if (outcome.ok) return [{ resource: outcome.value, place: field.place, origins }];
  for (const { message, path } of outcome.error) {
    const origin = draft.originOf(path.slice(1));
    const isExact = origin !== field && typeof path.at(-2) !== 'number';
    origin.refuseOnce(isExact ? message : `${message} (${formatPath(path)})`);
  }
  return [];
}
