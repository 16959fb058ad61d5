/** `tendril task submit | get | wait | cancel | logs` */

import type { Command } from 'commander';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { type GetFlags, show } from '../../../cli/commands/get.ts';
import { withClient } from '../../../cli/connect.ts';
import { Exit } from '../../../cli/exit-codes.ts';
import { fullNameIn } from '../../../cli/namespaces.ts';
import { addExamples, addOutputOption, wholeNumber } from '../../../cli/options.ts';
import { showProgress } from '../../../cli/output/progress.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { fullId, namespaceOf, shortName } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { newRunId } from '../core/run-id.ts';
import type { RunView } from '../core/run-view.ts';
import { RunClient } from './run-client.ts';
import { setOption } from './run-options.ts';
import { endAs, explainWait, showRun, streamPart } from './run-output.ts';

interface SubmitFlags {
  readonly parameter?: Readonly<Record<string, string>>;
  readonly follow?: boolean;
}

/** How often `task wait` checks why a run is waiting. */
const WAIT_MS = 5_000;

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('task')
    .description('Runs declared tasks, and lists and cancels runs.');
  registerSubmit(group, shell);
  registerGet(group, shell);
  registerWait(group, shell);
  registerCancel(group, shell);
  registerLogs(group, shell);
}

function registerSubmit(group: Command, shell: Shell): void {
  const submit = group
    .command('submit')
    .description('Starts a run of a declared task, and prints its id.')
    .argument('<task>', 'name of the task')
    .option('-p, --parameter <name=value>', 'parameter of the task; can be repeated', setOption)
    .option('-f, --follow', "show the output, and exit with the run's exit code");
  addExamples(submit, 'tendril task submit backup -p DAY=monday -f').action(
    async (written: string, flags: SubmitFlags, called: Command) => {
      await withClient(shell, called, async (client) => {
        const name = fullNameIn(client, 'task', written);
        const id = fullId(newRunId(shortName(name), Math.random()), namespaceOf(name));
        await new RunClient(client.transport).submit([{ id, name, parameters: flags.parameter }]);
        if (flags.follow) await followRun(client, shell, id);
        else shell.stdout.write(`${id}\n`);
      });
    },
  );
}

async function followRun(client: ApiClient, shell: Shell, id: string): Promise<void> {
  try {
    endAs(shell, await showRun(client, shell, id));
  } catch (error) {
    if (shell.interrupted.aborted)
      shell.stderr.write(`${id} is still running. To cancel it: tendril task cancel ${id}\n`);
    throw error;
  }
}

function registerGet(group: Command, shell: Shell): void {
  const get = addOutputOption(group.command('get'))
    .description('Lists runs, the newest first, or shows those with these ids.')
    .argument('[runs...]', 'ids of runs')
    .option('--task <name>', 'only the runs of this task');
  addExamples(
    get,
    'tendril task get --task backup',
    'tendril task get backup-k3x9q1 -o yaml',
  ).action((runs: string[], flags: GetFlags & { readonly task?: string }, called: Command) =>
    withClient(shell, called, (client) =>
      show(shell, client, 'run', runs, { ...flags, service: flags.task }),
    ),
  );
}

function registerWait(group: Command, shell: Shell): void {
  const wait = group
    .command('wait')
    .description('Waits for the given runs to finish. Fails if any of them did not succeed.')
    .argument('<runs...>', 'ids of runs');
  addExamples(wait, 'tendril task wait backup-k3x9q1 && echo done').action(
    (runs: string[], _flags: unknown, called: Command) =>
      withClient(shell, called, (client) => waitForRuns(client, shell, runs)),
  );
}

async function waitForRuns(
  client: ApiClient,
  shell: Shell,
  runs: readonly string[],
): Promise<void> {
  const runClient = new RunClient(client.transport);
  const ended: RunView[] = [];
  let current: RunView | null = null;
  const progress = showProgress(shell.stderr, () => {
    const summary = `${ended.length} of ${runs.length} runs have finished`;
    const reason = current ? explainWait(current) : '';
    if (!current || reason === '') return { outline: summary, summary, obstacles: [] };
    const text = `${current.id}: ${reason}`;
    const obstacles = [{ subject: current.id, reason, text }];
    return { outline: `${summary}; ${text}`, summary, obstacles };
  });
  try {
    for (const written of runs) {
      const id = fullNameIn(client, 'run', written);
      current = await runClient.get(id);
      while (current.endedAtMs === null) {
        progress.changed();
        current = await runClient.get(id, WAIT_MS);
      }
      ended.push(current);
      progress.changed();
    }
  } finally {
    progress.end();
  }
  for (const { id, state } of ended) shell.stdout.write(`${printable(id)} ${state}\n`);
  if (ended.some(({ state }) => state !== 'SUCCEEDED')) throw new Exit('failed');
}

function registerCancel(group: Command, shell: Shell): void {
  const cancel = group
    .command('cancel')
    .description('Cancels runs and stops their processes.')
    .argument('<runs...>', 'ids of runs');
  addExamples(cancel, 'tendril task cancel backup-k3x9q1').action(
    (runs: string[], _flags: unknown, called: Command) =>
      withClient(shell, called, async (client) => {
        for (const written of runs) {
          const id = fullNameIn(client, 'run', written);
          const { effect } = await new RunClient(client.transport).cancel(id);
          shell.stdout.write(
            `${id} ${effect === 'changed' ? 'cancelled' : 'has already finished'}\n`,
          );
        }
      }),
  );
}

function registerLogs(group: Command, shell: Shell): void {
  const logs = group
    .command('logs')
    .description(
      'Shows the whole output of a run, and follows it while it runs. A node keeps the output of its last tasks.',
    )
    .argument('<run>', 'id of the run')
    .option('--part <n>', 'which part, if it has several; the first is 0', wholeNumber, 0);
  addExamples(logs, 'tendril task logs backup-k3x9q1').action(
    (id: string, { part }: { readonly part: number }, called: Command) =>
      withClient(shell, called, async (client) => {
        const { parts } = await new RunClient(client.transport).get(fullNameIn(client, 'run', id));
        const chosen = parts[part];
        if (!chosen) throw new CodedError('not_found', `part ${part} of run ${id}`);
        await streamPart(client, shell, chosen);
      }),
  );
}
