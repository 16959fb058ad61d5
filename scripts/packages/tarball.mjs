/** The package for `npm install --global` and for `tendril upgrade`. It contains no Node. */
import { join } from 'node:path';
import { copyProgram, manifest, platform, tar } from './contents.mjs';

export function buildTarball(work, out) {
  const file = join(out, `tendril-${manifest.version}-${platform}.tgz`);
  copyProgram(join(work, 'package'));
  tar(file, work, ['package'], '--gzip');
  return file;
}
