/**
 * Installs dependencies and builds: `npm run build`. npm calls it with --if-needed when it installs
 * or packs this package, so that `npm install -g .` and an installation from Git give a working
 * `tendril`.
 */
import { installDependencies, removeLinkToTemporaryClone } from './steps/install.mjs';
import { runNode } from './steps/run.mjs';

removeLinkToTemporaryClone();
installDependencies();
process.exitCode = await runNode('scripts/build.mjs', process.argv.slice(2));
