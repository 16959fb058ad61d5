/** `npm run bench`: lists the benchmarks, or runs some of them and prints their results. */
import { parseArgs } from 'node:util';
import { must } from '../src/core/base/assert.ts';
import { type BenchEntry, benches } from './benches.ts';
import { writePages } from './pages.ts';
import { explainMissing } from './prerequisites.ts';
import { formatTable, type SavedPlot, saveReport, startReport, writePlot } from './report.ts';
import { programs } from './subprocess/programs.ts';
import { SUBPROCESS } from './subprocess/subprocess.ts';
import { supervise } from './supervise.ts';

const USAGE = `npm run bench                            list the benchmarks
npm run bench -- NAME [NAME ...]         run them; "all" runs every benchmark
  --json           print one JSON object for each benchmark
  --record         save the results in bench/results/, and update the docs
  --quick          a short trial of box, everyday, handover, site-sessions, cities,
                   two-cities, trees, uplink, projects, rollouts or on-demand
  --minutes N      duration of the idle measurement of footprint (default 10)
  --replicas N     replicas of the orchestrator with 1 to 30 workers in footprint (default 1)
  --sites N        sites in upgrade (default 20, which need about 6 GB of memory)
  --nodes N        the most nodes in scale (default 100000, which need about 3 GB of memory)
  --instances N    instances that peers starts at once (default 300)
  --megabytes N    size of the database in volumes (default 1000)
`;

/** The first argument of a benchmark's own process. Its name and the user's arguments follow. */
const MEASURE = 'measure';
/** Ends a benchmark that hangs. The time for `--minutes` is added. */
const LIMIT_MINUTES = 100;

function parseOptions(args: string[]) {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      json: { type: 'boolean', default: false },
      record: { type: 'boolean', default: false },
      quick: { type: 'boolean', default: false },
      minutes: { type: 'string', default: '10' },
      replicas: { type: 'string', default: '1' },
      nodes: { type: 'string', default: '100000' },
      sites: { type: 'string', default: '20' },
      instances: { type: 'string', default: '300' },
      megabytes: { type: 'string', default: '1000' },
    },
  });
  if (values.quick && values.record) throw new Error('--quick has too few runs for --record');
  const idleMinutes = Number(values.minutes);
  if (!(idleMinutes > 0)) throw new Error('--minutes: expected a number of minutes');
  const replicas = Number(values.replicas);
  if (![1, 2, 3, 4, 5, 6, 7].includes(replicas))
    throw new Error('--replicas: expected a number from 1 to 7');
  const settings = {
    isQuick: values.quick,
    idleMinutes,
    replicas,
    sites: parseCount('sites', values.sites, 1),
    instances: parseCount('instances', values.instances, 2),
    nodes: parseCount('nodes', values.nodes, 1_000),
    megabytes: parseCount('megabytes', values.megabytes, 1),
  };
  return { names: positionals, isJson: values.json, isRecorded: values.record, settings };
}

async function main(args: string[]): Promise<number> {
  const { isRecorded, names, settings } = parseOptions(args);
  if (names.length === 0) {
    const width = Math.max(...benches.map(({ name }) => name.length));
    for (const { name, summary } of benches)
      process.stdout.write(`${name.padEnd(width)}  ${summary}\n`);
    process.stdout.write(`\n${USAGE}`);
    return 0;
  }
  const selected = names.includes('all') ? benches : names.map(findBench);
  const failed = new Set<string>();
  for (const { name, needs } of selected)
    for (const message of await explainMissing(needs)) {
      log(name, message);
      failed.add(name);
    }
  let current = new AbortController();
  let isInterrupted = false;
  for (const signal of ['SIGINT', 'SIGTERM'])
    process.on(signal, () => {
      isInterrupted = true;
      current.abort('interrupted');
    });
  const program = must(process.argv[1], 'the path of this program');
  const minutes = LIMIT_MINUTES + 2 * settings.idleMinutes;
  for (const { name } of selected) {
    if (isInterrupted) failed.add(name);
    if (failed.has(name)) continue;
    current = new AbortController();
    const timer = setTimeout(
      () => current.abort(`timed out after ${minutes} min`),
      minutes * 60_000,
    );
    const hasPassed = await supervise([program, MEASURE, name, ...args], current.signal).catch(
      (error: unknown) => log(name, String(current.signal.reason ?? error)),
    );
    clearTimeout(timer);
    if (hasPassed !== true) failed.add(name);
  }
  if (failed.size > 0) process.stderr.write(`failed or skipped: ${[...failed].join(' ')}\n`);
  if (isRecorded) writePages();
  return failed.size === 0 ? 0 : 1;
}

async function measure(name: string, args: string[]): Promise<number> {
  const { isJson, isRecorded, settings } = parseOptions(args);
  const header = startReport(name);
  const logProgress = (line: string) => log(name, line);
  const bench = await findBench(name).load();
  const plots: SavedPlot[] = [];
  const savePlot = (plotName: string, title: string, svg: string): void => {
    const file = `${plotName}.svg`;
    logProgress(`${title}: ${writePlot(file, svg, isRecorded)}`);
    plots.push({ file, title });
  };
  const figures = await bench.run({ ...settings, isRecorded, logProgress, savePlot });
  const report = { ...header, figures, plots };
  const text = isJson ? JSON.stringify(report) : formatTable(report);
  await new Promise((resolve) => process.stdout.write(`${text}\n`, resolve));
  if (isRecorded) saveReport(report);
  process.exit(0); // a forgotten connection must not delay the next benchmark
}

function log(bench: string, line: string): void {
  process.stderr.write(`${bench}: ${line}\n`);
}

function parseCount(option: string, text: string, lowest: number): number {
  const count = Number(text);
  if (!Number.isInteger(count) || count < lowest)
    throw new Error(`--${option}: expected a whole number of at least ${lowest}`);
  return count;
}

function findBench(name: string): BenchEntry {
  const entry = benches.find((each) => each.name === name);
  if (entry) return entry;
  const names = benches.map((each) => each.name).join(', ');
  throw new Error(`unknown benchmark ${name}; expected ${names} or all`);
}

async function runProgram(name: string): Promise<number> {
  const run = await must(programs[name], `a program ${name}`)();
  run();
  return 0;
}

function start(args: string[]): Promise<number> {
  const [role, name = '', ...others] = args;
  if (role === SUBPROCESS) return runProgram(name);
  return role === MEASURE ? measure(name, others) : main(args);
}

process.exitCode = await start(process.argv.slice(2)).catch((error: unknown) => {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exit(1); // its subprocesses would keep it running
});
