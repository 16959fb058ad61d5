/**
 * What `volumes` and `tmpfs` mean on a node that has never seen the project's folder:
 *
 *  - a file of the project, or a folder that no service writes to, travels with the application;
 *  - a folder of the project that a service writes to is a volume of the application, and so is
 *    a relative path that does not exist, even outside the project;
 *  - an absolute path is a path on the node.
 */
import { isOutside } from '../../../core/model/file-tree.ts';
import { escapeTemplates } from '../../../core/model/spec/templates.ts';
import type { ApplicationDraft, ManifestDraft } from './draft.ts';
import type { ComposeField } from './field.ts';
import { composeLimits } from './limits.ts';
import { cleanPath, type ProjectPath } from './project-files.ts';
import { formatMode } from './units.ts';

interface MountRequest {
  readonly draft: ManifestDraft;
  /** The entry of `volumes`, in long form. */
  readonly item: ComposeField;
  readonly target: string;
  readonly readOnly: boolean;
}

type ProjectMount = readonly [MountRequest, ProjectPath];

export function convertStorage(application: ApplicationDraft): void {
  const inProject: ProjectMount[] = [];
  const known = new Map<ManifestDraft, MountRequest[]>();
  for (const draft of application.services.values()) {
    for (const item of draft.field.at('tmpfs').items()) convertShortTmpfs(draft, item);
    for (const request of requestsOf(draft, application, known)) {
      const found = convertMount(request, application);
      if (found) inProject.push([request, found]);
    }
  }
  const written = new Map(
    inProject
      .filter(([{ readOnly }, { facts }]) => !readOnly && facts?.type !== 'file')
      .map(([, found]) => [found.path, found]),
  );
  // Services that mount the same data, or a part of it, must see each other's changes.
  const findOutermost = ({ path }: ProjectPath) =>
    ancestorsOf(path).flatMap((folder) => written.get(folder) ?? [])[0];
  const roots = [...written.values()].filter((one) => findOutermost(one) === one);
  for (const [request, found] of inProject) {
    const outermost = findOutermost(found);
    if (found.facts?.type === 'file') sendAlong(request, found, application);
    else if (outermost) mountFolderVolume(request, found, outermost, application);
    else {
      const inner = findInnerMounts(request, found, roots, known.get(request.draft) ?? []);
      mountUnwrittenFolder(request, found, inner, application);
    }
  }
}

/** The mounts for those `roots` inside `found` that none of the service's `own` mounts covers. */
function findInnerMounts(
  request: MountRequest,
  found: ProjectPath,
  roots: readonly ProjectPath[],
  own: readonly MountRequest[],
): ProjectMount[] {
  const prefix = found.path === '' ? '' : `${found.path}/`;
  return roots.flatMap((root): ProjectMount[] => {
    if (!ancestorsOf(root.path).includes(found.path) || root.path === found.path) return [];
    request.item.count();
    const target = cleanPath(`${request.target}/${root.path.slice(prefix.length)}`);
    const covers = (other: MountRequest) =>
      other.target.length > request.target.length && `${target}/`.startsWith(`${other.target}/`);
    return own.some(covers) ? [] : [[{ ...request, target }, root]];
  });
}

/**
 * Mounts a folder that no service writes to, with the volumes of the folders in it that one does.
 * These keep their names, so that adding a backup service moves no data. An engine cannot create a
 * mount point in a read-only mount, so an empty folder consists of the inner volumes alone.
 */
function mountUnwrittenFolder(
  request: MountRequest,
  found: ProjectPath,
  inner: readonly ProjectMount[],
  application: ApplicationDraft,
): void {
  const hasFiles = found.facts !== null && !isEmptyFolder(found);
  if (hasFiles) sendAlong(request, found, application);
  else if (inner.length === 0) mountFolderVolume(request, found, found, application);
  for (const [mount, root] of inner)
    if (hasFiles && root.facts === null)
      request.item.note(`does not show what services write to ./${root.path}; create that folder`);
    else mountFolderVolume(mount, root, root, application);
}

/** The folders that contain `path`, outermost first, and `path` itself. */
function ancestorsOf(path: string): string[] {
  const parts = path.split('/');
  const below = parts.map((_, at) => parts.slice(0, at + 1).join('/'));
  return isOutside(path) ? below : ['', ...below];
}

function formatPath({ path }: ProjectPath): string {
  return isOutside(path) ? path : `./${path}`;
}

function isEmptyFolder({ facts }: ProjectPath): boolean {
  return facts?.type === 'folder' && facts.isEmpty;
}

/** The mounts of a service, including those from `volumes_from`, which has no cycles by now. */
function requestsOf(
  draft: ManifestDraft,
  application: ApplicationDraft,
  known: Map<ManifestDraft, MountRequest[]>,
): MountRequest[] {
  const cached = known.get(draft);
  if (cached) return cached;
  const requests = new Map<string, MountRequest>();
  for (const from of draft.field.at('volumes_from').items()) {
    const [key = '', mode] = from.word()?.split(':') ?? [];
    const other = application.services.get(key);
    if (key === 'container') from.refuse('only services of this project can share their volumes');
    from.note(`shares the volumes that this file lists for ${key}, but not its image's volumes`);
    for (const request of other ? requestsOf(other, application, known) : []) {
      from.count();
      if (request.item.at('type').value === 'tmpfs') continue;
      requests.set(request.target, {
        ...request,
        draft,
        readOnly: request.readOnly || mode === 'ro',
      });
    }
  }
  for (const item of draft.field.at('volumes').items()) {
    const target = item.at('target').word() ?? item.refuse('has no target');
    if (target === undefined) continue;
    const readOnly = item.at('read_only').flag() ?? false;
    requests.set(cleanPath(target), { draft, item, target: cleanPath(target), readOnly });
  }
  known.set(draft, [...requests.values()]);
  return [...requests.values()];
}

/** Converts a mount, unless its source is in the project. In that case, returns the source. */
function convertMount(
  request: MountRequest,
  application: ApplicationDraft,
): ProjectPath | undefined {
  const { draft, item, readOnly, target } = request;
  const kind = item.at('type').or(item.with('volume'));
  const type = kind.choice({ bind: 'bind', tmpfs: 'tmpfs', volume: 'volume' });
  for (const section of ['bind', 'tmpfs', 'volume'])
    if (type !== undefined && section !== type && !item.at(section).isBlank)
      item.at(section).note(`has no effect on a mount of type ${type}`);
  if (type === 'tmpfs') {
    const mode = item.at('tmpfs', 'mode').mode();
    const options = [mode === undefined ? [] : `mode=${mode.toString(8)}`, readOnly ? 'ro' : []];
    addTmpfs(draft, target, item.at('tmpfs', 'size'), options.flat(), item);
  } else if (type === 'volume') return mountVolume(request, application);
  else if (type === 'bind') return mountPath(request, item.at('source'), application);
  return undefined;
}

function mountPath(
  { draft, item, readOnly, target }: MountRequest,
  field: ComposeField,
  application: ApplicationDraft,
  declared?: ComposeField,
): ProjectPath | undefined {
  const source = expandHome(field);
  const create = item.at('bind', 'create_host_path').flag();
  const propagation = item.at('bind', 'propagation');
  if (source === undefined) return undefined;
  if (source.startsWith('/')) {
    const mount = { source: cleanPath(source), target, readOnly, create: create || undefined };
    const { backup, cache } = readDataSettings(item, declared);
    if (backup)
      item.refuse(
        'a host folder has no backup settings; use cache: true, or backup.hostFolders: false',
      );
    draft.add('mounts', { ...mount, cache, propagation: propagation.word() }, item);
    return undefined;
  }
  if (propagation.isSet) propagation.note('has no effect on a path in the project');
  const found = application.files.findMountSource(field);
  if (found?.facts?.type === 'other')
    return field.refuse(`${source} is neither a file nor a folder`);
  if (found?.facts === null && create === false) return field.refuse(`${source} does not exist`);
  return found;
}

/** Reads `x-tendril` of a mount, and of the named volume that it may refer to. */
function readDataSettings(item: ComposeField, declared = item.with(null)) {
  const [own, shared] = [item.at('x-tendril'), declared.at('x-tendril')];
  for (const [name, field] of [...own.entries(), ...shared.entries()])
    if (name !== 'backup' && name !== 'cache')
      field.refuse('unknown field; valid fields: backup, cache');
  const setting = (name: string) => own.at(name).or(shared.at(name));
  return {
    backup: setting('backup').choice({ none: 'none' }),
    cache: setting('cache').flag() || undefined,
  };
}

function expandHome(field: ComposeField): string | undefined {
  const source = field.word() ?? field.refuse('expected a path');
  if (!source?.startsWith('~')) return source;
  const home = field.origin.document.variables.get('HOME');
  if (!home?.text.startsWith('/') || home.isSecret)
    return field.refuse(`${source} needs the variable HOME: write an absolute path`);
  const path = cleanPath(`${home.text}/${source.slice(1)}`);
  field.note(`is ${path} on the node`);
  return path;
}

function mountVolume(
  request: MountRequest,
  application: ApplicationDraft,
): ProjectPath | undefined {
  const { draft, item, readOnly, target } = request;
  const key = item.at('source').word();
  const declared =
    key === undefined ? item.with(null) : application.findDeclared('volumes', key, item);
  if (declared === undefined) return undefined;
  const subpath = item.at('volume', 'subpath').word();
  const options = declared.at('driver_opts');
  if (!options.isBlank) {
    const device = options.at('device');
    if (/(^|,)r?bind(,|$)/.test(options.at('o').word() ?? ''))
      return mountPath(
        request,
        device.with([device.word(), subpath ?? []].flat().join('/')),
        application,
        declared,
      );
    return options.refuse(
      'only o: bind is supported: mount the storage on the node, and use its path',
    );
  }
  // An anonymous volume is named after the service that declares it, and its mount point.
  const identity = key ?? `${item.origin.path[1]}${target}`;
  const volume = {
    name: application.claim('volume', identity, identity, item),
    owner: application.name,
    path: target,
    readOnly: readOnly || undefined,
    subpath,
    accessFromImage: true,
    noCopy: item.at('volume', 'nocopy').flag() || undefined,
    ...readDataSettings(item, declared),
  };
  draft.add('volumes', volume, item);
  return undefined;
}

/**
 * Mounts the folder `found`, which is `root` or inside it, from the volume that stands for `root`.
 */
function mountFolderVolume(
  { draft, item, readOnly, target }: MountRequest,
  found: ProjectPath,
  root: ProjectPath,
  application: ApplicationDraft,
): void {
  const wanted = `folder-${root.path.replaceAll(/(?<=^|\/)\.\.\//g, 'up-')}`;
  const name = application.claim('volume', wanted, formatPath(root), item);
  const subpath = found.path.slice(root.path.length).replace(/^\//, '') || undefined;
  if (found.facts === null && /[^/]\.\w{2,5}$/.test(found.path))
    item.note(
      `${formatPath(found)} does not exist, so it is an empty folder, as in Docker Compose`,
    );
  // A bind mount hides the files of the image, so the volume must not copy them.
  const volume = { name, owner: application.name, path: target, subpath, noCopy: true };
  draft.add(
    'volumes',
    { ...volume, ...readDataSettings(item), readOnly: readOnly || undefined },
    item,
  );
  if (root.facts === null || application.seeds.has(name)) return;
  const isEmpty = isEmptyFolder(root);
  // A service with a `user` cannot take over its folder, and Postgres refuses one of another owner.
  if (isEmpty && (readOnly || !draft.field.at('user').text())) return;
  const artifact = application.claimMember('artifact', `seed-${root.path}`, item);
  application.seeds.set(name, {
    volume: name,
    path: root.path,
    artifact,
    isEmpty,
    place: item.place,
  });
}

/** Delivers a file or a folder of the project, in the spec if it is a small text file. */
export function sendAlong(
  { draft, item, readOnly, target }: MountRequest,
  found: ProjectPath,
  application: ApplicationDraft,
): void {
  const { facts, path } = found;
  const { files, isFirstRevision } = application;
  const owned = accessOf(found, draft);
  const access = isFirstRevision ? { mode: owned.mode } : owned;
  const isInline = !(isFirstRevision && draft.get('readOnlyRoot'));
  const file = isInline ? files.readText(found, composeLimits.composeInlineBytes) : undefined;
  if (facts?.type === 'file' && !readOnly)
    item.note(
      `is sent with the application, so ${file ? 'what the container writes to it is lost' : 'the container cannot write to it'}`,
    );
  if (file) {
    item.count(file.text);
    const text = escapeTemplates(file.text);
    const mount = readOnly && !isFirstRevision && { readOnly };
    draft.add('files', { path: target, text, ...access, ...mount }, item);
    return;
  }
  const artifact = application.claimMember('artifact', `files-${path}`, item, `./${path}`);
  const isFolder = facts?.type === 'folder';
  if (!application.uploads.has(artifact))
    application.uploads.set(artifact, { artifact, path, isFolder, place: item.place });
  draft.add('artifacts', { name: artifact, path: target, ...access }, item);
}

/** A file keeps its mode and its owner. Without a known owner, it gets a numeric `user`. */
export function accessOf({ facts }: ProjectPath, draft: ManifestDraft) {
  if (facts?.type !== 'file') return {};
  const [user, group] = (draft.field.at('user').text() ?? '').split(':').map(Number);
  const { gid = group, mode, uid = user } = facts;
  return { mode: formatMode(mode), uid: uid || undefined, gid: gid || undefined };
}

/** `PATH[:OPTIONS]` */
function convertShortTmpfs(draft: ManifestDraft, item: ComposeField): void {
  const [path = '', written = ''] = item.text()?.split(':') ?? [];
  const options = written.split(',').filter((option) => option !== '');
  const size = options.findLast((option) => /^size=[^%]*$/.test(option));
  const others = options.filter((option) => option !== size);
  addTmpfs(draft, path, item.with(size?.slice('size='.length) ?? null), others, item);
}

function addTmpfs(
  draft: ManifestDraft,
  path: string,
  size: ComposeField,
  options: string[],
  item: ComposeField,
) {
  const entry = { path, size: size.bytes() || undefined };
  draft.add('tmpfs', options.length > 0 ? { ...entry, options } : entry, item);
}
