/** The package for `tendril upgrade`, and for systems without dpkg. */
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../steps/root.mjs';
import { copyProgram, nameOf, SBOM, tar } from './contents.mjs';

/** A `#!` line cannot name a relative path, and the tarball may be unpacked anywhere. */
const START = `#!/bin/sh
folder=$(dirname "$(readlink -f "$0")")
exec "$folder/node/bin/node" "$folder/bin/tendril" "$@"
`;

export function buildTarball(target, work, out) {
  const base = join(out, nameOf(target) + (target.node ? '' : '-without-node'));
  const folder = join(work, 'package');
  copyProgram(target, folder);
  cpSync(join(root, 'scripts/packages/debian/tendril.service'), join(folder, 'tendril.service'));
  if (target.node) writeFileSync(join(folder, 'tendril'), START, { mode: 0o755 });
  cpSync(join(folder, SBOM), `${base}.cdx.json`);
  tar(`${base}.tgz`, work, ['package'], '--gzip');
  return `${base}.tgz`;
}
