/** The demo has a root, and two clusters with three nodes each. */
import { realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';

export interface DemoSite {
  readonly cluster: string;
  readonly position: string;
  readonly nodes: readonly string[];
}

export const ROOT = 'root';

/** The site of edgeIO, and a town 500 km away. */
export const SITES: readonly DemoSite[] = [
  { cluster: 'garching', position: '48.2489,11.6510', nodes: ['n1', 'n2', 'n3'] },
  { cluster: 'potsdam', position: '52.3906,13.0645', nodes: ['n1', 'n2', 'n3'] },
];

/** Resources of each node. They are small, because all nodes share one machine. */
export const NODE_CPU = '1';
export const NODE_MEMORY = '512Mi';

/** `--once` sends HTTP requests to the first one. */
export const EXAMPLES = ['web.yaml', 'clock.yaml', 'hello-container.yaml'];

/** Requirements of each runtime, for messages. */
export const RUNTIME_NEEDS: Readonly<Record<string, string>> = {
  process: 'Linux',
  python: 'Python 3',
  javascript: 'Linux',
  wasm: 'Linux',
  container: 'container backend (see tendril doctor)',
};

// This program is dist/demo.js in a checkout.
export const PROGRAM = realpathSync(process.argv[1] ?? '.');
const checkout = dirname(dirname(PROGRAM));
export const EXAMPLES_DIRECTORY = join(checkout, 'examples');
export const BIN_DIRECTORY = join(checkout, 'bin');
