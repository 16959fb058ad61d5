/** The command line of `npm run sim`. */
import { parseArgs } from 'node:util';
import type { SearchInit, Simulation } from './search.ts';

type Simulations = SearchInit['simulations'];

export function helpOf(simulations: Simulations): string {
  const rows = Object.entries(simulations).map(([name, { description, variants }]) => {
    const choice = variants ? `; --${variants.option} ${variants.values.join(', ')}` : '';
    return `  ${name.padEnd(21)} ${description}${choice}`;
  });
  return `npm run sim -- [NAME... | all] [OPTION...]

${rows.join('\n')}

  --minutes M   searches for M minutes, shared equally; a seed that has begun is finished
  --seeds N     runs N seeds of each simulation; without this and --minutes, one
  --seed X      begins with seed X instead of a random one; alone, it replays X with its trace
  --mode, --run chooses one variant instead of all
  --trace       prints all events
  --twice       runs every seed twice and compares the results; otherwise one in fifty
  --keep-going  continues a simulation after a failure`;
}

/** Returns null for `--help`. Throws an error that says which argument is wrong. */
export function parseSearch(
  args: string[],
  known: Simulations,
  randomSeed: number,
): SearchInit | null {
  const [string, boolean] = [{ type: 'string' }, { type: 'boolean', default: false }] as const;
  const { positionals, values } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      minutes: string,
      seeds: string,
      seed: string,
      mode: string,
      run: string,
      trace: boolean,
      twice: boolean,
      'keep-going': boolean,
      help: boolean,
    },
  });
  if (values.help) return null;
  const numberOf = (option: 'minutes' | 'seeds' | 'seed', pattern: RegExp, what: string) => {
    const text = values[option];
    if (text === undefined) return undefined;
    if (!pattern.test(text)) throw new Error(`--${option} must be ${what}, not "${text}".`);
    return Number(text);
  };
  const minutes = numberOf('minutes', /^(?=.*[1-9])\d*\.?\d+$/, 'a number above 0');
  const count = numberOf('seeds', /^0*[1-9]\d*$/, 'a whole number above 0');
  const seed = numberOf('seed', /^\d{1,15}$/, 'a whole number of at most 15 digits');
  const seeds = count ?? (minutes === undefined ? 1 : Infinity);
  const simulations = choose(known, positionals.length > 0 ? positionals : ['deployments']);
  for (const option of ['mode', 'run'] as const) narrow(simulations, option, values[option]);
  return {
    simulations,
    firstSeed: seed ?? randomSeed,
    seeds,
    budgetMs: (minutes ?? Infinity) * 60_000,
    isTraced: values.trace || (seeds === 1 && seed !== undefined),
    runsTwice: values.twice,
    keepsGoing: values['keep-going'],
  };
}

function choose(known: Simulations, names: readonly string[]): Record<string, Simulation> {
  const unknown = names.find((name) => name !== 'all' && !Object.hasOwn(known, name));
  if (unknown !== undefined) throw new Error(`There is no simulation "${unknown}".`);
  const isChosen = (name: string) => names.includes('all') || names.includes(name);
  return Object.fromEntries(Object.entries(known).filter(([name]) => isChosen(name)));
}

/** Leaves only this variant in the simulations that have the option. */
function narrow(simulations: Record<string, Simulation>, option: string, value?: string): void {
  if (value === undefined) return;
  const affected = Object.entries(simulations).filter(([, one]) => one.variants?.option === option);
  if (affected.length === 0) throw new Error(`None of these simulations has --${option}.`);
  for (const [name, simulation] of affected) {
    const values = simulation.variants?.values ?? [];
    if (!values.includes(value))
      throw new Error(`--${option} must be one of ${values.join(', ')}, not "${value}".`);
    simulations[name] = { ...simulation, variants: { option, values: [value] } };
  }
}
