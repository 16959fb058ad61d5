/** Connects the converter to `apply`, `diff`, `delete` and the dashboard. */
import type { LocalFolder, ManifestSource } from '../../../cli/manifest/manifest-source.ts';
import type { PlacedResource, ProjectFormat } from '../../../cli/manifest/project-format.ts';
import { ok, refused } from '../../../core/base/result.ts';
import type { Resource } from '../../../core/kinds/kind.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { API_VERSION } from '../../../core/model/spec/service.ts';
import type { ImageBuild } from '../core/builds.ts';
import { findDefaultFiles, isComposeFile, overridesOf } from '../core/compose-files.ts';
import type { ComposeApplication } from '../core/convert.ts';
import type { ComposeFinding } from '../core/field.ts';
import type { PackedProject } from '../core/pack-project.ts';
import type { VariableSources } from '../core/project-variables.ts';
import type { ComposeWork } from './project-members.ts';

export const composeFormat: ProjectFormat = {
  matches: isComposeFile,
  findDefaultFiles,
  async findListedFiles(folder, { TENDRIL_TOKEN: _, ...shell }, separator) {
    const { listComposeFiles } = await import('../core/project-variables.ts');
    const envFiles = await readNamedEnvFiles(folder, folder.path, shell);
    const listed = listComposeFiles(folder.tree, { envFiles, variables: { shell } }, separator);
    await folder.checkReads();
    if (!listed.ok) {
      const problems = listed.error.map((one) => ({ ...one, file: `${folder.path}/${one.file}` }));
      throw new CodedError('invalid_manifest', '', problems);
    }
    const isFromUser = shell.COMPOSE_FILE !== undefined;
    return listed.value && { ...listed.value, variable: 'COMPOSE_FILE', isFromUser };
  },
  async read(sources, onNote, flags) {
    const { packProject } = await import('../core/pack-project.ts');
    const folder = sources[0]?.files.folder;
    const { TENDRIL_TOKEN: token, ...shell } = sources[0]?.variables ?? {};
    const { listing, startPath } = sources[0] ?? {};
    const outerEnvFile =
      listing?.envFile && startPath && startPath !== folder?.path
        ? await folder?.readEnvFile(listing.envFile, startPath)
        : undefined;
    const { files, shown } = nameFiles(sources);
    const outcome = packProject({
      tree: folder?.tree ?? null,
      files,
      variables: { shell },
      envFiles: folder && (await readNamedEnvFiles(folder, startPath ?? folder.path, shell)),
      outerEnvFile,
      folderName: folder?.path.split('/').at(-1),
      name: flags.projectName,
      profiles: flags.profile,
      target: { ...(flags.perSite && { isPerSite: true }), labels: flags.label ?? {} },
    });
    await folder?.checkReads();
    if (!outcome.ok)
      return refused((flags.perSite ? outcome.error : suggestPerSite(outcome.error)).map(shown));
    const application = outcome.value;
    const problems = application.builds.flatMap(({ isNamed, place }) =>
      isNamed || folder ? [] : { ...place, message: NEEDS_IMAGE },
    );
    if (problems.length > 0) return refused(problems.map(shown));

    const start = { file: files[0]?.path ?? '', line: 1, column: 1, field: '' };
    const override = overridesOf(start.file).find(
      (name) => folder?.tree.factsOf(name) && !files.some(({ path }) => path === name),
    );
    const unread = application.fileSettings.COMPOSE_FILE
      ? 'COMPOSE_FILE has no effect on files that you name: name the folder to use it'
      : override && `${override} is not read: add it with -f, or name the folder`;
    if (unread && !listing) onNote(shown({ ...start, message: unread }));
    if (token && application.variables.includes('TENDRIL_TOKEN'))
      onNote(shown({ ...start, message: HIDDEN_TOKEN }));
    for (const note of [
      ...application.notes,
      ...(folder ? [] : describeSkippedBuilds(application)),
    ])
      onNote(shown(note));
    const artifacts = folder ? await describeUploads(application, folder) : [];
    // The orchestrator converts the services of a per-site project itself.
    const members = [...artifacts, ...(application.source ? [] : application.manifests)].map(
      (one): PlacedResource => ({ ...one, line: one.place.line, place: shown(one.place) }),
    );
    const withShownPlace = <T extends Pick<ImageBuild, 'place'>>(one: T): T => ({
      ...one,
      place: shown(one.place),
    });
    const localWork: ComposeWork | undefined = folder && {
      folder,
      builds: application.builds.map(withShownPlace),
      seeds: application.seeds.map(withShownPlace),
      unbuildable: application.unbuildable ?? [],
      siteLabels: application.source?.labels ?? {},
    };
    return ok({
      resource: toResource(application),
      members,
      localWork,
      survey: application.source && application.manifests.map(({ resource }) => resource),
      findSiteImages: application.findSiteImages,
      line: 1,
      place: shown(start),
    });
  },
};

/** As in Docker Compose, only the shell can set `COMPOSE_ENV_FILES`. */
async function readNamedEnvFiles(
  folder: LocalFolder,
  base: string,
  shell: ManifestSource['variables'],
): Promise<VariableSources['envFiles']> {
  const names = shell.COMPOSE_ENV_FILES?.split(',').filter((name) => name !== '') ?? [];
  if (names.length === 0) return undefined;
  return Promise.all(names.map((name) => folder.readEnvFile(name, base)));
}

/** The application without its members, which `insertMembers` adds. */
function toResource({ intent, isSpread, name, source }: PackedProject): Resource {
  const metadata = { name, labels: {} };
  const spec = { spread: isSpread, ...intent, ...(source && { source }) };
  return { apiVersion: API_VERSION, kind: 'Application', metadata, spec };
}

const NEEDS_IMAGE = 'only the command line builds images: use tendril apply -f, or add image: NAME';
const HIDDEN_TOKEN =
  'your TENDRIL_TOKEN is hidden from Compose files; give the service its own token';

/** Names the files relative to the project. `shown` restores the paths that the user wrote. */
function nameFiles(sources: readonly ManifestSource[]) {
  const first = sources[0]?.name ?? '';
  const prefix = first.slice(0, first.lastIndexOf('/') + 1);
  const files = sources.map(({ name, text }) => ({
    path: name.startsWith(prefix) ? name.slice(prefix.length) : name,
    name,
    text,
  }));
  const shown = <T extends { readonly file: string }>(finding: T): T => ({
    ...finding,
    file: files.find(({ path }) => path === finding.file)?.name ?? `${prefix}${finding.file}`,
  });
  return { files, shown };
}

function describeSkippedBuilds({ builds }: ComposeApplication): ComposeFinding[] {
  return builds.map(({ image, place }) => ({
    ...place,
    message: `only the command line builds images, so nodes pull ${image}`,
  }));
}

async function describeUploads({ uploads }: ComposeApplication, folder: LocalFolder) {
  const artifacts = [];
  for (const { artifact: name, isFolder, path, place } of uploads) {
    const contentsPath = `${folder.path}/${path}`;
    const spec = await folder.hash(contentsPath, isFolder);
    const resource: Resource = {
      apiVersion: API_VERSION,
      kind: 'Artifact',
      metadata: { name, labels: {} },
      spec,
    };
    artifacts.push({ resource, contentsPath, place });
  }
  return artifacts;
}

function suggestPerSite<T extends { readonly message: string }>(problems: readonly T[]): T[] {
  const first = problems.find(({ message }) => message.startsWith('needs the variable'));
  const advice = "set it in your shell or .env, or add --per-site to use each site's value";
  return problems.map((one) =>
    one === first ? { ...one, message: `${one.message}; ${advice}` } : one,
  );
}
