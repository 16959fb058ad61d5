import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The folder of the checkout, absolute. */
export const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));

/** For each program, the oldest `version` that works with Tendril. */
export const OLDEST = JSON.parse(
  readFileSync(join(root, 'src/core/base/programs/oldest-versions.json'), 'utf8'),
);

// An older version would fail later, with an error that does not name the reason.
if (process.versions.node.localeCompare(OLDEST.Node.version, 'en', { numeric: true }) < 0) {
  const needed = `Node ${OLDEST.Node.version} or newer`;
  process.stderr.write(`Tendril needs ${needed}; this is ${process.version}.\n`);
  process.exit(1);
}
