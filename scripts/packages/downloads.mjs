/** Fetches what a package needs and the checkout lacks, verifies it and keeps it for next time. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../steps/root.mjs';

const CACHE = process.env.TENDRIL_PACKAGE_CACHE ?? join(root, 'node_modules/.cache/packages');

/**
 * Returns a folder with the contents of an archive. `download(folder)` returns
 * `{ file, algorithm, digest }`, where `digest` is a Buffer with the hash that the file must have.
 */
export function unpackOnce(name, download, cache = CACHE) {
  const folder = join(cache, name);
  if (existsSync(folder)) return folder;
  mkdirSync(cache, { recursive: true });
  const work = mkdtempSync(`${folder}-`);
  try {
    const { algorithm, digest, file } = download(work);
    if (!createHash(algorithm).update(readFileSync(file)).digest().equals(digest))
      throw new Error(`the download of ${name} does not have its published hash`);
    const draft = join(work, 'unpacked');
    mkdirSync(draft);
    execFileSync('tar', ['-xzf', file, '-C', draft, '--strip-components=1', '--no-same-owner']);
    if (!existsSync(folder)) renameSync(draft, folder);
    return folder;
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

/** The folder of an entry of the lock file. npm installs only those for this machine. */
export function locateModule(path, { integrity, version }) {
  if (existsSync(join(root, path))) return join(root, path);
  const spec = `${path.split('node_modules/').at(-1)}@${version}`;
  return unpackOnce(spec.replace('/', '-'), (work) => packFromRegistry(spec, integrity, work));
}

/** Downloads an npm package into `folder`, as `unpackOnce` expects. */
export function packFromRegistry(spec, integrity, folder) {
  const words = ['pack', spec, '--loglevel=error', '--pack-destination', folder];
  const name = execFileSync('npm', words, { encoding: 'utf8' }).trim();
  const [algorithm, base64] = integrity.split('-');
  return { file: join(folder, name), algorithm, digest: Buffer.from(base64, 'base64') };
}
