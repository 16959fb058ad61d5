/** Simulation: `npm run sim -- --help` shows the options. */
import { type SearchInit, search } from '../test/sim/search.ts';
import { helpOf, parseSearch } from '../test/sim/search-arguments.ts';
import { SIMULATIONS } from '../test/sim/simulations.ts';

function readArguments(): SearchInit | null {
  try {
    return parseSearch(process.argv.slice(2), SIMULATIONS, Math.floor(Math.random() * 2 ** 30));
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    console.error('`npm run sim -- --help` lists the simulations and options.');
    return process.exit(2);
  }
}

const init = readArguments();
const components = { elapsedMs: () => performance.now(), log: console.log };
if (init === null) console.log(helpOf(SIMULATIONS));
else if (!(await search(components, init))) process.exitCode = 1;
