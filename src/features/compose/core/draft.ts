/** What a conversion builds, while it is being built. */
import { toName, trimHyphens } from '../../../core/base/ids.ts';
import { textHash } from '../../../core/base/text-hash.ts';
import type { ComposeField } from './field.ts';
import type { ProjectFiles } from './project-files.ts';

export type SpecPath = readonly (string | number)[];
type SpecObject = Record<string, unknown>;

export function isSpecObject(value: unknown): value is SpecObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** A manifest that remembers which field of the Compose file each of its values comes from. */
export class ManifestDraft {
  readonly kind: 'Service' | 'Secret';
  readonly name: string;
  readonly field: ComposeField;
  readonly spec: SpecObject = {};
  readonly #origins = new Map<string, ComposeField>();

  constructor(kind: ManifestDraft['kind'], name: string, field: ComposeField) {
    this.kind = kind;
    this.name = name;
    this.field = field;
  }

  /** Sets the value at a path such as `resources.cpu`, unless it is undefined. */
  set(path: string | readonly string[], value: unknown, from: ComposeField): void {
    if (value === undefined) return;
    const keys = typeof path === 'string' ? path.split('.') : path;
    if (keys.includes('__proto__')) {
      from.refuse('is not a valid name');
      return;
    }
    let parent = this.spec;
    for (const key of keys.slice(0, -1)) {
      const present = Object.hasOwn(parent, key) ? parent[key] : undefined;
      const child = isSpecObject(present) ? present : {};
      parent[key] = child;
      parent = child;
    }
    parent[keys.at(-1) ?? ''] = copyValue(value, from);
    const key = keys.join('\n');
    from.origin.document.findings.countWork(from, 0, key.length);
    this.#origins.set(key, from);
  }

  get(path: string | readonly string[]): unknown {
    return (typeof path === 'string' ? path.split('.') : path).reduce<unknown>(
      (parent, key) =>
        isSpecObject(parent) && Object.hasOwn(parent, key) ? parent[key] : undefined,
      this.spec,
    );
  }

  /** Appends an item to the list at a path. */
  add(path: string | readonly string[], item: unknown, from: ComposeField): void {
    const keys = typeof path === 'string' ? path.split('.') : path;
    if (!Array.isArray(this.get(keys))) this.set(keys, [], from);
    const list = this.get(keys);
    if (!Array.isArray(list)) return;
    this.#origins.set([...keys, list.length].join('\n'), from);
    list.push(copyValue(item, from));
  }

  /**
   * Replaces the innermost value on `path` with `replacement`, or removes the value if it is the
   * replacement already. Returns false if the spec has no value on that path.
   */
  replaceOrRemove(path: SpecPath, replacement: string): boolean {
    let found: { readonly parent: object; readonly key: string | number } | undefined;
    let value: unknown = this.spec;
    for (const key of path) {
      if (typeof value !== 'object' || value === null || !Object.hasOwn(value, key)) break;
      found = { parent: value, key };
      value = Reflect.get(value, key);
    }
    if (!found) return false;
    const { key, parent } = found;
    if (value !== replacement) Reflect.set(parent, key, replacement);
    else if (Array.isArray(parent)) parent.splice(Number(key), 1);
    else Reflect.deleteProperty(parent, key);
    return true;
  }

  /** The field that caused the value at a path in the spec. */
  originOf(path: SpecPath): ComposeField {
    return findOrigin(path, (key) => this.#origins.get(key)) ?? this.field;
  }

  get origins(): ReadonlyMap<string, ComposeField> {
    return this.#origins;
  }
}

/** Looks up the longest prefix of `path` by its key in `ManifestDraft.origins`. */
export function findOrigin<Origin>(
  path: SpecPath,
  get: (key: string) => Origin | undefined,
): Origin | undefined {
  for (let length = path.length; length > 0; length -= 1) {
    const origin = get(path.slice(0, length).join('\n'));
    if (origin) return origin;
  }
  return undefined;
}

/** Omits undefined fields, and counts the copy against the limits. */
function copyValue(value: unknown, from: ComposeField): unknown {
  from.origin.document.findings.countWork(from, 1, typeof value === 'string' ? value.length : 0);
  if (Array.isArray(value)) return value.map((item) => copyValue(item, from));
  if (!isSpecObject(value)) return value;
  const entries = Object.entries(value).filter(([, part]) => part !== undefined);
  return Object.fromEntries(entries.map(([key, part]) => [key, copyValue(part, from)]));
}

/** A file or folder of the project that becomes an artifact, which the manifests use by name. */
export interface ProjectUpload {
  readonly artifact: string;
  readonly path: string;
  readonly isFolder: boolean;
  readonly place: ComposeField['place'];
}

/** A volume that stands for a writable folder of the project, whose files or owner matter. */
export interface VolumeSeed {
  readonly volume: string;
  readonly path: string;
  /** A free name for the artifact, to be set as `volumes[].seed` if the user wants the files. */
  readonly artifact: string;
  /** The seed has only the owner and the mode of the folder, so the user is not asked. */
  readonly isEmpty: boolean;
  readonly place: ComposeField['place'];
}

/** The parts of a conversion that all services share. */
export class ApplicationDraft {
  readonly name: string;
  /** The merged Compose files. */
  readonly root: ComposeField;
  readonly files: ProjectFiles;
  /** The services of the active profiles, by their key in the Compose file. */
  readonly services = new Map<string, ManifestDraft>();
  readonly secrets = new Map<string, ManifestDraft>();
  readonly uploads = new Map<string, ProjectUpload>();
  readonly seeds = new Map<string, VolumeSeed>();
  /** Whether services may run on different nodes. */
  readonly isSpread: boolean;
  /** The name of the Secret whose keys are variables, if there is one. */
  readonly variableSecret: string | undefined;
  /** See `ProjectSource.revision`. */
  readonly isFirstRevision: boolean;
  readonly #claims = new Map<string, string>();

  constructor(
    name: string,
    root: ComposeField,
    files: ProjectFiles,
    init: Pick<ApplicationDraft, 'isFirstRevision' | 'variableSecret'>,
  ) {
    this.variableSecret = init.variableSecret;
    this.isFirstRevision = init.isFirstRevision;
    this.name = name;
    this.root = root;
    this.files = files;
    this.isSpread = root.at('x-tendril', 'spread').flag() ?? false;
  }

  /**
   * Converts `wanted` to a valid name, and refuses `user` if something else of this kind has the
   * name. `identity` tells things apart, such as a key or a path.
   */
  claim(kind: string, wanted: string, identity: string, user: ComposeField): string {
    const name = toMemberName(wanted);
    const holder = this.#claims.get(`${kind}/${name}`) ?? identity;
    if (holder !== identity)
      user.refuse(`${holder} and ${identity} would both be the ${kind} ${name}: rename one`);
    this.#claims.set(`${kind}/${name}`, holder);
    return name;
  }

  /** Like `claim`, for a resource that is named after the application. */
  claimMember(kind: string, key: string, user: ComposeField, identity = key): string {
    return this.claim(kind, `${this.name}-${key}`, identity, user);
  }

  /** Returns the entry of a top-level section that `user` refers to, or refuses `user`. */
  findDeclared(section: string, key: string, user: ComposeField): ComposeField | undefined {
    if (this.root.at(section).has(key)) return this.root.at(section, key);
    return user.refuse(`${key} is not declared: add it to ${section} at the top of the file`);
  }

  /** Returns the service that `user` refers to, or refuses `user`. */
  findService(key: string, user: ComposeField): ManifestDraft | undefined {
    const isDeclared = this.root.at('services').has(key);
    return (
      this.services.get(key) ??
      user.refuse(
        isDeclared
          ? `${key} is in no active profile: add its profile to COMPOSE_PROFILES`
          : `there is no service ${key}`,
      )
    );
  }
}

/** Converts `wanted` to a valid name. A name that has to be shortened ends with a hash. */
export function toMemberName(wanted: string): string {
  if (wanted.length <= 63) return toName(wanted);
  return trimHyphens(`${toName(wanted).slice(0, 54)}-${textHash([wanted]).toString(16)}`);
}
