/**
 * The secrets and configs of a Compose file. In Compose each is one file, while a Tendril Secret or
 * Config is a folder, so each becomes one with a single value named after the file.
 */
import { toName } from '../../core/base/ids.ts';
import { escapeTemplates } from '../../core/model/spec/templates.ts';
import type { Variables } from './interpolate.ts';
import type { Place } from './place.ts';
import type { ComposeContents, ComposeService, LongGrant } from './schema.ts';

export type ContentsSection = 'secrets' | 'configs';

export interface ContentsSources {
  readonly declared: Readonly<Record<ContentsSection, Readonly<Record<string, ComposeContents>>>>;
  /** The contents of files, keyed by their path as written in the Compose file. */
  readonly files: ReadonlyMap<string, string>;
  readonly variables: Variables;
}

/** A Secret or a Config with one value. */
export interface DeclaredContents {
  readonly section: ContentsSection;
  readonly name: string;
  /** The key in the Compose file. */
  readonly source: string;
  readonly data: Readonly<Record<string, string>>;
}

/** The folder of a file without a `target`. */
const FOLDERS: Readonly<Record<ContentsSection, string>> = {
  secrets: '/run/secrets',
  configs: '/',
};

/**
 * Splits a path into the components of its absolute form, resolving `.` and `..`. It avoids
 * `node:path`, because this code also runs in the browser.
 */
export function partsOfPath(folder: string, path: string): string[] {
  const parts: string[] = [];
  for (const part of (path.startsWith('/') ? path : `${folder}/${path}`).split('/'))
    if (part === '..') parts.pop();
    else if (part !== '' && part !== '.') parts.push(part);
  return parts;
}

export class ContentsReader {
  readonly #place: Place;
  readonly #sources: ContentsSources;
  readonly #found = new Map<string, DeclaredContents>();

  constructor(place: Place, sources: ContentsSources) {
    this.#place = place;
    this.#sources = sources;
  }

  /** All secrets and configs that services use. */
  get found(): readonly DeclaredContents[] {
    return [...this.#found.values()];
  }

  /** The contents of the configs that a service uses. */
  textsOf(configs: readonly { readonly name: string }[]): string[] {
    return configs.flatMap(({ name }) =>
      Object.values(this.#found.get(`configs/${name}`)?.data ?? {}),
    );
  }

  /** The entries for `secrets` or `configs` in the spec of a service. */
  usesOf(
    section: ContentsSection,
    grants: ComposeService['secrets'],
    place: Place,
  ): { readonly name: string; readonly folder: string }[] {
    return (grants ?? []).flatMap((grant, index) => {
      const at = place.at(section, index);
      const { mode, source, target, uid, gid }: LongGrant =
        typeof grant === 'string' ? { source: grant } : grant;
      if ((mode ?? uid ?? gid) !== undefined)
        at.note('uid, gid and mode have no effect: all users of the container can read the file');
      const parts = partsOfPath(FOLDERS[section], target ?? source);
      const file = parts.pop() ?? '';
      const folder = `/${parts.join('/')}`;
      if (section === 'secrets' && folder !== FOLDERS.secrets)
        at.note(`hides the image's files in ${folder}`);
      const name = this.#declare(section, source, file, at);
      return name === null ? [] : { name, folder };
    });
  }

  /**
   * Registers the secret or config `source` and returns its Tendril name, or null if the Compose
   * file does not declare it. `file` is the file name under which the service expects it.
   */
  #declare(section: ContentsSection, source: string, file: string, user: Place): string | null {
    const declared = this.#sources.declared[section];
    const contents = Object.hasOwn(declared, source) ? declared[source] : undefined;
    if (contents === undefined) {
      user.refuse(`${source} is not declared: add it to ${section} at the top of the file`);
      return null;
    }
    const name = toName(file === source ? source : `${source}-${file}`);
    const present = this.#found.get(`${section}/${name}`);
    if (present) {
      if (present.source !== source)
        user.refuse(`${present.source} and ${source} would both be called ${name}: rename one`);
      return name;
    }
    const text = this.#textOf(contents, this.#place.at(section, source));
    const data = { [file]: section === 'configs' ? escapeTemplates(text) : text };
    this.#found.set(`${section}/${name}`, { section, name, source, data });
    return name;
  }

  #textOf({ content, environment, file }: ComposeContents, place: Place): string {
    const { files, variables } = this.#sources;
    if ([content, environment, file].filter((one) => one !== undefined).length !== 1)
      place.refuse('expected one of file, environment and content');
    if (environment !== undefined && variables[environment] === undefined)
      place.at('environment').refuse(`the variable ${environment} is not set`);
    return content ?? variables[environment ?? ''] ?? files.get(file ?? '') ?? '';
  }
}
