/** Converts a Compose project in memory. */
import type { FileTree, PathFacts } from '../../../../core/model/file-tree.ts';
import { type ComposeApplication, type ComposeInput, convertCompose } from '../convert.ts';
import type { ComposeFinding } from '../field.ts';

/** The files of a project by path. Folders are implied, and an empty one ends in a slash. */
export type ProjectEntries = Readonly<
  Record<
    string,
    | string
    | { readonly text: string; readonly mode: number; readonly uid?: number }
    | { readonly link: string }
  >
>;

export interface Conversion {
  readonly application: ComposeApplication | undefined;
  /** The specs by name, with `Secret/` before the name of a secret. */
  readonly specs: Readonly<Record<string, Record<string, unknown>>>;
  /** `LINE FIELD: MESSAGE`, with `FILE:` in front unless the file is `compose.yaml`. */
  readonly problems: readonly string[];
  readonly notes: readonly string[];
}

export function createTree(entries: ProjectEntries): FileTree {
  const readText = (path: string) => {
    const entry = entries[path];
    return typeof entry === 'string' ? entry : entry && 'text' in entry ? entry.text : null;
  };
  const factsOf = (path: string): PathFacts | null => {
    const entry = entries[path];
    if (typeof entry === 'object' && 'link' in entry) return { type: 'link', target: entry.link };
    const mode = typeof entry === 'object' ? entry.mode : 0o644;
    const owner = typeof entry === 'object' && 'uid' in entry && { uid: entry.uid, gid: entry.uid };
    if (entry !== undefined)
      return { type: 'file', mode, bytes: readText(path)?.length ?? 0, ...owner };
    const isFolder = path === '' || Object.keys(entries).some((one) => one.startsWith(`${path}/`));
    return isFolder ? { type: 'folder', isEmpty: `${path}/` in entries } : null;
  };
  return { factsOf, readText };
}

/** Converts the project `shop`. Further texts are the files `2.yaml`, `3.yaml` and so on. */
export function convert(
  texts: string | readonly string[],
  entries: ProjectEntries = {},
  input: Partial<ComposeInput> = {},
): Conversion {
  const files = [texts]
    .flat()
    .map((text, at) => ({ path: at ? `${at + 1}.yaml` : 'compose.yaml', text }));
  const tree = createTree({
    ...Object.fromEntries(files.map(({ path, text }) => [path, text])),
    ...entries,
  });
  const outcome = convertCompose({ tree, files, variables: {}, folderName: 'shop', ...input });
  const format = ({ field, file, line, message }: ComposeFinding) =>
    `${file === 'compose.yaml' ? '' : `${file}:`}${line} ${field}: ${message}`;
  if (!outcome.ok)
    return { application: undefined, specs: {}, problems: outcome.error.map(format), notes: [] };
  const specs = outcome.value.manifests.map(({ resource: { kind, metadata, spec } }) => [
    kind === 'Secret' ? `Secret/${metadata.name}` : metadata.name,
    spec,
  ]);
  const notes = outcome.value.notes.map(format);
  return { application: outcome.value, specs: Object.fromEntries(specs), problems: [], notes };
}
