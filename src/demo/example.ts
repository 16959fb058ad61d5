/** What an example of `npm start -- --example NAME` consists of, and how it is shown. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { DashboardProxy } from '../cli/dashboard/dashboard-proxy.ts';
import { type Edge, environmentOf } from './edge.ts';
import { BIN_DIRECTORY, type DemoSite, EXAMPLES_DIRECTORY } from './plan.ts';

export interface DemoExample {
  /** For the help, in at most 64 characters. */
  readonly summary: string;
  /** The clusters that are started before the example runs. */
  readonly sites: readonly DemoSite[];
  /** Explains each step as it happens. Throws if a step has the wrong result. */
  run(stage: ExampleStage): Promise<void>;
  /** Commands that the user can try afterwards. */
  readonly commands: readonly string[];
}

export interface ExampleStage {
  readonly edge: Edge;
  readonly signal: AbortSignal;
  /** True with `--once`, in which case the example does not pause between its steps. */
  readonly once: boolean;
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
  const stage: ExampleStage = {
    ...init,
    edge,
    say,
    tendril: (...words) => runCommand(edge, words, signal),
  };
  if (init.once) return example.run(stage);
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
    say(`\nThe clusters run until Ctrl-C. In another terminal:\n  ${commands.join('\n  ')}`);
    if (!signal.aborted) await once(signal, 'abort');
  } finally {
    dashboard.close();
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
