/** The command line alone: an npm package for any system, without native code (ADR 0101). */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { copyBundle, manifest, SBOM, tar, writeManifest } from './contents.mjs';
import { formatSbom } from './sbom.mjs';

/** Skips the launcher, which only chooses between the versions of a node. */
const START = `#!/usr/bin/env node
process.env.TENDRIL_CLI_ONLY = '1';
// Windows would otherwise prefer a docker.exe in the folder of a project.
process.env.NoDefaultCurrentDirectoryInExePath = '1';
await import('../dist/tendril.js');
`;

export function buildCli(work, out) {
  const folder = join(work, 'package');
  // A code cache fits only one release of Node on one architecture.
  const bundled = copyBundle(folder, (path) => path !== 'launcher.js' && !path.endsWith('.cache'));
  mkdirSync(join(folder, 'bin'));
  writeFileSync(join(folder, 'bin/tendril.js'), START, { mode: 0o755 });
  const name = 'tendril-cli';
  writeFileSync(join(folder, SBOM), formatSbom({ ...manifest, name }, bundled, null));
  writeManifest(folder, { name, bin: { tendril: 'bin/tendril.js' } });
  // Not .tgz, so that `tendril upgrade --file packages/*.tgz` does not match it.
  const file = join(out, `${name}-${manifest.version}.tar.gz`);
  tar(file, work, ['package'], '--gzip');
  return file;
}
