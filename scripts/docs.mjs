/**
 * Runs the documentation site. The first run installs VitePress in docs/node_modules.
 *
 *   npm run docs                    serves the site on localhost, and reloads edited pages
 *   npm run docs -- build [FLAGS]   writes it to docs/.vitepress/dist, and fails on a dead link
 */
import { join } from 'node:path';
import { installDependencies } from './steps/install.mjs';
import { root } from './steps/root.mjs';
import { runNode } from './steps/run.mjs';

const [command = 'dev', ...flags] = process.argv.slice(2);
installDependencies(join(root, 'docs'));
process.exitCode = await runNode('docs/node_modules/vitepress/bin/vitepress.js', [
  command,
  'docs',
  ...flags,
]);
