/**
 * `npm start`: a demo with a root, sites and nodes as real processes on this machine.
 *
 *   npm start             runs until Ctrl-C
 *   npm start -- --once   checks that everything works, and ends with exit code 0 or an error
 *
 * `--example NAME` shows one of examples.ts instead, also with `--once`.
 */
import { parseArgs } from 'node:util';
import { painter } from '../cli/output/painter.ts';
import { pushBusybox, usesBuiltinBackend } from './containers.ts';
import { errorsLogged, makeDirectory, startClusters, startNodes, startRoot } from './edge.ts';
import { showExample } from './example.ts';
import { DEMO_EXAMPLES, type ListedExample } from './examples.ts';
import { SWEEP, startGuard, sweep } from './guard.ts';
import { showLive } from './live.ts';
import { proveOnce } from './once.ts';
import { SITES } from './plan.ts';
import { deploy } from './services.ts';
import { Steps } from './steps.ts';

const ONCE_BOUND_MS = 120_000;
const HELP = `npm start             run a root, two sites and six nodes until Ctrl-C (edgeIO)
npm start -- --once   deploy services, kill a node, wait for recovery, and exit
npm start -- --example NAME [--once]
                      run one of these examples instead:
${[...DEMO_EXAMPLES].map(describeExample).join('\n')}
`;

interface Arguments {
  readonly once: boolean;
  readonly help: boolean;
  readonly example?: string;
  readonly sweep?: string;
}

const values = readArguments();
if (values === null) process.exitCode = 2;
else if (values.sweep !== undefined) await sweep(values.sweep);
else if (values.help) process.stdout.write(HELP);
else process.exitCode = await demonstrate(values);

function describeExample([name, { source, summary }]: readonly [string, ListedExample]): string {
  return `  ${name.padEnd(12)}${summary}\n${' '.repeat(14)}from ${source}`;
}

/** null: the arguments are not valid, and the error was printed. */
function readArguments(): Arguments | null {
  const options = {
    once: { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
    example: { type: 'string' },
    [SWEEP.slice(2)]: { type: 'string' },
  } as const;
  try {
    const given = parseArgs({ options }).values as Arguments;
    if (given.example !== undefined && !DEMO_EXAMPLES.has(given.example))
      throw new Error(`there is no example named ${given.example}`);
    return given;
  } catch (error) {
    process.stderr.write(`error: ${reasonOf(error)}\n\n${HELP}`);
    return null;
  }
}

async function demonstrate(choice: Arguments): Promise<number> {
  if (process.platform !== 'linux') {
    process.stderr.write('The demo needs Linux.\n');
    return 1;
  }
  const { once } = choice;
  const interrupt = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => interrupt.abort());
  let overdue = false;
  const bound = setTimeout(() => {
    overdue = true;
    interrupt.abort(new Error(`the demo did not finish within ${ONCE_BOUND_MS / 1000} s`));
  }, ONCE_BOUND_MS);
  if (!once) clearTimeout(bound);
  // The reader of the output has closed it.
  process.stdout.on('error', () => interrupt.abort());
  const paint = painter(
    process.stdout.isTTY === true && !process.env.NO_COLOR && process.env.TERM !== 'dumb',
  );
  const steps = new Steps(process.stdout, paint);
  const startedMs = performance.now();

  const directory = await makeDirectory();
  const guard = startGuard(directory);
  let code = 0;
  try {
    await run(choice, directory, { steps, paint, signal: interrupt.signal });
  } catch (error) {
    code = interrupt.signal.aborted && !overdue ? (once ? 130 : 0) : 1;
    if (code === 1) {
      const lines = [
        reasonOf(overdue ? interrupt.signal.reason : error),
        ...(await errorsLogged(directory)),
      ];
      process.stderr.write(`${paint.bad('error:')} ${lines.join('\n  ')}\n`);
    }
  }
  clearTimeout(bound);
  try {
    await steps.step('cleaning up', async () => {
      await guard.end();
      return 'cleaned up: no processes or files are left';
    });
  } catch (error) {
    process.stderr.write(`${paint.bad('error:')} ${reasonOf(error)}\n`);
    return 1;
  }
  if (once && code === 0)
    process.stdout.write(
      `All steps succeeded in ${((performance.now() - startedMs) / 1000).toFixed(1)} s.\n`,
    );
  return code;
}

async function run(
  { example: name, once }: Arguments,
  directory: string,
  context: {
    readonly steps: Steps;
    readonly paint: ReturnType<typeof painter>;
    readonly signal: AbortSignal;
  },
): Promise<void> {
  const { steps, paint, signal } = context;
  const example = DEMO_EXAMPLES.get(name ?? '');
  const sites = example?.sites ?? SITES;
  const flags = example?.orchestratorFlags ?? [];
  await example?.prepare?.(directory);
  const edge = await steps.result('starting the root', async () => {
    const started = await startRoot(directory, sites, flags, signal);
    return [`root: ${started.url}`, started];
  });
  try {
    const names = new Intl.ListFormat('en-GB').format(sites.map(({ cluster }) => cluster));
    const subject = `${sites.length === 1 ? 'site' : 'sites'} ${names}`;
    if (sites.length > 0)
      await steps.step(`starting the ${subject}`, async () => {
        await startClusters(edge, flags, signal);
        return `${subject}: joined`;
      });
    const wanted = sites.flatMap(({ nodes }) => nodes).length;
    const nodes = wanted === 1 ? '1 node' : `${wanted} nodes`;
    const isBuiltin = !example && usesBuiltinBackend();
    const nodeFlags = isBuiltin ? ['--containers', 'builtin'] : [];
    if (wanted > 0)
      await steps.step(`starting ${nodes}`, async (report) => {
        await startNodes(edge, nodeFlags, (ready) => report(`${ready} of ${wanted} ready`), signal);
        return `${nodes}: joined and ready`;
      });
    if (example) return await showExample(example, edge, { once, signal });
    const { names: services, without } = await steps.result('deploying the examples', async () => {
      const deployed = await deploy(edge.client, isBuiltin ? await pushBusybox(directory) : null);
      return [`deployed: ${deployed.names.join(', ')}`, deployed];
    });
    if (!once) return await showLive(edge, without, { output: process.stdout, paint, signal });
    for (const note of without) process.stdout.write(`    ${paint.warn(note)}\n`);
    process.stdout.write(`${await proveOnce(edge, services[0] ?? '', steps, signal)}\n`);
  } finally {
    await edge.client.close();
  }
}

function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
