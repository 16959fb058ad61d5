/** Finds the earlier versions of a file, even if a version number or a hash in its path changed. */

interface SizedFile {
  readonly path: string;
  readonly bytes: number;
}

/** Bounds the time of a search among many numbered files. */
const CANDIDATES = 512;

export class SimilarFiles<File extends SizedFile> {
  readonly #byKey = new Map<string, File[]>();

  add(file: File): void {
    for (const key of keysOf(file)) {
      const files = this.#byKey.get(key);
      if (!files) this.#byKey.set(key, [file]);
      else if (files.length < CANDIDATES) files.push(file);
    }
  }

  /** The best match comes first: by path, then by size, then in the order of `add`. */
  find(file: SizedFile, count: number): File[] {
    const distance = ({ bytes }: File) => Math.abs(bytes - file.bytes);
    const found = new Set<File>();
    for (const key of keysOf(file))
      for (const one of [...(this.#byKey.get(key) ?? [])].sort((a, b) => distance(a) - distance(b)))
        if (found.add(one).size === count) return [...found];
    return [...found];
  }
}

function* keysOf({ path }: SizedFile): Generator<string> {
  yield `=${path}`;
  yield `~${withoutVersions(path)}`;
  yield `/${withoutVersions(path.slice(path.lastIndexOf('/') + 1))}`;
}

/** Removes numbers, and words that look like the hashes which bundlers put into file names. */
function withoutVersions(path: string): string {
  return path
    .split(/[-_./@+]/)
    .map((word) => (word.length >= 8 && /\d|[A-Z]{3}/.test(word) ? '' : word.replace(/\d/g, '')))
    .filter((word) => word !== '')
    .join(' ');
}
