/**
 * Resolves the paths in a Compose file, and reads the files of the project.
 *
 *  - compose/inside-the-project: The converter reads and uploads only paths inside the project,
 *    after resolving `..` and links.
 */

import { limits } from '../../../core/base/limits/limits.ts';
import { formatBytes } from '../../../core/base/quantity.ts';
import {
  type FileTree,
  INVALID_BYTE,
  isOutside,
  type PathFacts,
} from '../../../core/model/file-tree.ts';
import type { ComposeField } from './field.ts';
import { composeLimits } from './limits.ts';

export interface ProjectPath {
  /**
   * Relative to the project, without links. The project's own folder is the empty string. Only the
   * result of `findMountSource` can begin with `..`.
   */
  readonly path: string;
  /** Null if nothing exists at the path. */
  readonly facts: Exclude<PathFacts, { readonly type: 'link' }> | null;
}

export interface ProjectFile {
  readonly path: string;
  readonly text: string;
}

/** Resolves `.` and `..` in an absolute path lexically, as Docker does. */
export function cleanPath(path: string): string {
  const parts: string[] = [];
  for (const part of path.split('/'))
    if (part === '..') parts.pop();
    else if (part !== '' && part !== '.') parts.push(part);
  return `/${parts.join('/')}`;
}

export function folderOf(path: string): string {
  return path.slice(0, Math.max(path.lastIndexOf('/'), 0));
}

export class ProjectFiles {
  readonly #tree: FileTree | null;

  /** `tree` is null if only the Compose file itself is available, as in the dashboard. */
  constructor(tree: FileTree | null) {
    this.#tree = tree;
  }

  /** Resolves the path in `field`. Refuses it and returns undefined if it leaves the project. */
  find(field: ComposeField, folder = field.origin.document.folder): ProjectPath | undefined {
    const written = field.word();
    if (written === undefined) return field.refuse('expected a path');
    if (this.#tree === null)
      return field.refuse(`${written} is a local path, which only tendril apply -f can read`);
    const outside = (how: string) =>
      field.refuse(`${written} ${how} outside the project: move it into the project's folder`);
    if (/^[/~]/.test(written)) return outside('is');
    const pending = `${folder}/${written}`.split('/').reverse();
    const parts: string[] = [];
    let links = 0;
    for (let part = pending.pop(); part !== undefined; part = pending.pop()) {
      if (part === '' || part === '.') continue;
      if (part === '..') {
        if (parts.pop() === undefined) return outside(links > 0 ? 'leads through a link' : 'is');
        continue;
      }
      if (parts.length >= composeLimits.composeDepth) return field.refuse('is nested too deeply');
      const next = [...parts, part].join('/');
      field.count(next);
      if (this.#tree.covers?.(next) === false)
        return field.refuse(`${written} was not sent: paths in the project cannot differ by site`);
      const facts = this.#tree.factsOf(next);
      if (facts?.type !== 'link') parts.push(part);
      else if (facts.target.startsWith('/')) return outside('leads through a link');
      else if (++links > composeLimits.composeLinks)
        return field.refuse(`${written} leads through a loop of links`);
      else
        for (const segment of facts.target.split('/').reverse()) {
          field.count(segment);
          pending.push(segment);
        }
    }
    const path = parts.join('/');
    const facts = this.#tree.factsOf(path);
    return { path, facts: facts?.type === 'link' ? null : facts };
  }

  /**
   * Like `find`, but also accepts a relative path outside the project that has no contents. Nothing
   * is read there, and the path only names a data folder.
   */
  findMountSource(field: ComposeField): ProjectPath | undefined {
    const written = field.word() ?? '';
    const parts: string[] = [];
    for (const part of `${field.origin.document.folder}/${written}`.split('/'))
      if (part === '..' && (parts.at(-1) ?? '..') !== '..') parts.pop();
      else if (part !== '' && part !== '.') parts.push(part);
    const path = parts.join('/');
    const tree = isOutside(path) && !/^[/~]/.test(written) ? this.#tree : null;
    if (!tree || tree.covers?.(path) === false) return this.find(field);
    if (!tree.factsOf(path)) return { path, facts: null };
    return field.refuse(
      `${written} is outside the project and has contents: move it into the project's folder to send them, or empty it to use a volume`,
    );
  }

  /**
   * Reads the text file that `field` names. Returns undefined if it is refused or missing. With
   * `isLenient`, the text may contain NUL and `INVALID_BYTE`, which only `readEnvFile` handles.
   */
  read(
    field: ComposeField,
    { isLenient = false, isRequired = true, folder = field.origin.document.folder } = {},
  ) {
    if (this.#tree === null && !isRequired) return undefined;
    const found = this.find(field, folder);
    if (found === undefined || (!isRequired && found.facts?.type !== 'file')) return undefined;
    if (found.facts === null) return field.refuse(`${field.value} does not exist`);
    if (found.facts.type !== 'file') return field.refuse(`${field.value} is not a file`);
    const most = formatBytes(limits.manifestBytes);
    const file = this.readText(found, limits.manifestBytes, isLenient);
    field.count(file?.text);
    return file ?? field.refuse(`${field.value} is not a readable text file of at most ${most}`);
  }

  /** Returns undefined unless the path is a text file of at most `maxBytes`. */
  readText(
    { facts, path }: ProjectPath,
    maxBytes: number,
    isLenient = false,
  ): ProjectFile | undefined {
    if (facts?.type !== 'file' || facts.bytes > maxBytes) return undefined;
    const text = this.#tree?.readText(path, isLenient) ?? null;
    return text !== null && (isLenient || isText(text)) ? { path, text } : undefined;
  }
}

const NOT_TEXT = new RegExp(`[\0${INVALID_BYTE}]`, 'u');

export function isText(text: string): boolean {
  return !NOT_TEXT.test(text);
}
