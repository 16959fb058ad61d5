/** What an example of `npm start -- --example NAME` consists of, and how it is shown. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { DashboardProxy } from '../cli/dashboard/dashboard-proxy.ts';
import type { InstanceView } from '../core/model/views/views.ts';
import { type Edge, environmentOf } from './edge.ts';
import { BIN_DIRECTORY, type DemoSite, EXAMPLES_DIRECTORY } from './plan.ts';
import { Simulator } from './simulator.ts';

const CHECK_MS = 100;
const WAIT_MS = 60_000;
const PAUSE_MS = 10_000;

export interface DemoExample {
  /** For the help, in at most 64 characters. */
  readonly summary: string;
  /** The clusters that are started before the example runs. */
  readonly sites: readonly DemoSite[];
  /** For the root and the clusters. Paths are relative to the demo's directory. */
  readonly orchestratorFlags?: readonly string[];
  /** Runs before any process starts. Throws if this machine lacks what the example needs. */
  prepare?(directory: string): Promise<void>;
  /** Explains each step as it happens. Throws if a step has the wrong result. */
  run(stage: ExampleStage): Promise<void>;
  /** Commands that the user can try afterwards. */
  readonly commands: readonly string[];
}

export interface ExampleStage {
  readonly edge: Edge;
  readonly signal: AbortSignal;
  /** Leaves time to read a step, and to find its result in the dashboard, except with `--once`. */
  pause(): Promise<void>;
  /** Starts a simulator, which runs until the demo ends. */
  simulate(command: readonly string[]): Simulator;
  say(text: string): void;
  /** Prints a command, runs it in the checkout, and prints and returns its output. */
  tendril(...words: readonly string[]): Promise<string>;
}

/** Without `--once`, serves the dashboard too, and resolves only when `signal` aborts. */
export async function showExample(
  example: DemoExample,
  edge: Edge,
  init: { readonly once: boolean; readonly signal: AbortSignal },
): Promise<void> {
  const { signal } = init;
  const simulators: Simulator[] = [];
  const stage: ExampleStage = {
    edge,
    signal,
    say,
    pause: () => delay(init.once ? 0 : PAUSE_MS, undefined, { signal }),
    simulate(command) {
      const simulator = new Simulator(command);
      simulators.push(simulator);
      return simulator;
    },
    tendril: (...words) => runCommand(edge, words, signal),
  };
  try {
    await (init.once ? example.run(stage) : runWithDashboard(example, stage));
  } finally {
    await Promise.all(simulators.map((simulator) => simulator.stop()));
  }
}

async function runWithDashboard(example: DemoExample, stage: ExampleStage): Promise<void> {
  const { edge, signal } = stage;
  // Each link works once, and the proxy then makes another. Only the first one is printed.
  const links: string[] = [];
  const dashboard = new DashboardProxy(edge.client.transport, (link) => {
    links[0] ??= link;
  });
  await dashboard.open(0);
  try {
    say(`\nDashboard: ${links[0]}\n`);
    await example.run(stage);
    const commands = [
      `. ${edge.directory}/env    # run this first`,
      ...example.commands,
      'tendril dashboard    # open the dashboard in a browser',
    ];
    say(`\nThe sites run until Ctrl-C. In another terminal:\n  ${commands.join('\n  ')}`);
    if (!signal.aborted) await once(signal, 'abort');
  } finally {
    dashboard.close();
  }
}

/** Polls the instances of the service until `find` returns a result. */
export async function untilInstances<Found>(
  { edge: { client }, signal }: ExampleStage,
  service: string,
  expected: string,
  find: (instances: readonly InstanceView[]) => Found | undefined | Promise<Found | undefined>,
): Promise<Found> {
  const deadlineMs = performance.now() + WAIT_MS;
  for (; ; await delay(CHECK_MS, undefined, { signal })) {
    const instances = await client.instances(service);
    const found = await find(instances);
    if (found !== undefined) return found;
    if (performance.now() < deadlineMs) continue;
    const seen = instances.map(({ id, reason, state }) => `${id} is ${state} ${reason}`.trim());
    throw new Error(`${service}: expected that ${expected}, but ${seen.join(', ')}`);
  }
}

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}

async function runCommand(
  { directory }: Edge,
  words: readonly string[],
  signal: AbortSignal,
): Promise<string> {
  say(`$ tendril ${words.join(' ')}`);
  const options = { cwd: dirname(EXAMPLES_DIRECTORY), env: environmentOf(directory), signal };
  const { stdout } = await promisify(execFile)(join(BIN_DIRECTORY, 'tendril'), words, options);
  say(stdout.trimEnd());
  return stdout;
}
