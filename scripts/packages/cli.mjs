/** The command line and the libraries: an npm package without native code (ADR 0015). */
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../steps/root.mjs';
import { copyBundle, manifest, SBOM, tar, writeManifest } from './contents.mjs';
import { formatSbom } from './sbom.mjs';

/** Skips the launcher, which only chooses between the versions of a node. */
const START = `#!/usr/bin/env node
process.env.TENDRIL_CLI_ONLY = '1';
// Windows would otherwise prefer a docker.exe in the folder of a project.
process.env.NoDefaultCurrentDirectoryInExePath = '1';
await import('../dist/tendril.js');
`;

const EXPORTS = {
  './api': { types: './library/tendril-api.d.mts', default: './dist/api.js' },
  './client': './library/tendril-client.mjs',
  './lock': './library/tendril-lock.mjs',
  './server': './library/tendril-server.mjs',
};

export function buildCli(work, out) {
  const folder = join(work, 'package');
  // A code cache fits only one release of Node on one architecture.
  const isWanted = (path) => path !== 'launcher.js' && !path.endsWith('.cache');
  const bundled = copyBundle(folder, isWanted, ['api']);
  copyLibraries(join(folder, 'library'));
  mkdirSync(join(folder, 'bin'));
  writeFileSync(join(folder, 'bin/tendril.js'), START, { mode: 0o755 });
  const name = 'tendril-cli';
  writeFileSync(join(folder, SBOM), formatSbom({ ...manifest, name }, bundled, null));
  writeManifest(folder, { name, bin: { tendril: 'bin/tendril.js' }, exports: EXPORTS });
  // Not .tgz, so that `tendril upgrade --file packages/*.tgz` does not match it.
  const file = join(out, `${name}-${manifest.version}.tar.gz`);
  tar(file, work, ['package'], '--gzip');
  return file;
}

/** Includes the declarations that the API client's types import, so that npm needs no registry. */
function copyLibraries(folder) {
  cpSync(join(root, 'library'), folder, { recursive: true });
  for (const name of ['openapi-fetch', 'openapi-typescript-helpers'])
    for (const file of ['package.json', 'LICENSE', 'dist/index.d.mts'])
      cpSync(join(root, 'node_modules', name, file), join(folder, 'node_modules', name, file));
}
