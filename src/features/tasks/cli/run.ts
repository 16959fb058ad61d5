/** `tendril run -- COMMAND` */

import { basename } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import { chooseNamespace, withClient } from '../../../cli/connect.ts';
import { addExamples, durationOption, selectorOption, wholeNumber } from '../../../cli/options.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { UploadGuard } from '../../../cli/upload-guard.ts';
import { toName } from '../../../core/base/ids.ts';
import { fullId } from '../../../core/base/namespaces.ts';
import { coverageSchema, type ServiceSpec } from '../../../core/model/spec/service.ts';
import { newRunId } from '../core/run-id.ts';
import { RunClient } from './run-client.ts';
import { filesToSend, type SentFile, withRunFiles } from './run-files.ts';
import { setOption } from './run-options.ts';
import { endAs, showRun } from './run-output.ts';
import { programOf, type RunProgram } from './run-program.ts';

interface RunFlags {
  readonly on?: string;
  readonly parallel?: ServiceSpec['replicas'];
  readonly rolling?: number;
  readonly env?: Readonly<Record<string, string>>;
  readonly timeout?: number;
  readonly offlineDeadline?: number;
  readonly detach?: boolean;
  readonly with?: readonly string[];
}

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('run')
    .description(
      'Runs a command on a node, shows its output, and exits with its exit code. Ctrl-C also stops the command. A local .wasm or .mjs file runs as a module and needs nothing installed on the node.',
    )
    .usage('[options] -- <command...>')
    .argument('<command...>', 'program and arguments, after --')
    .option('--on <labels>', 'only on nodes with these labels, for example arch=arm64', labels)
    .option(
      '--parallel <n>',
      'run it this many times, or per-node (once on each matching node) or per-site',
      parallel,
    )
    .option(
      '--rolling <n>',
      'run this many at a time, and start no more after a failure',
      wholeNumber,
    )
    .option('-e, --env <name=value>', 'environment variable; can be repeated', setOption)
    .option('--timeout <duration>', 'stop the command after this time', durationOption)
    .option(
      '--offline-deadline <duration>',
      'how long the run waits for an offline site or node (default: 12h)',
      durationOption,
    )
    .option(
      '--with <path>',
      'upload this file or folder; can be repeated. Relative paths in the command are uploaded automatically',
      (path: string, before: readonly string[] = []) => [...before, path],
    )
    .option('-d, --detach', 'print the id of the run, and do not wait');
  addExamples(
    command,
    'tendril run -- uname -a',
    'tendril run --on site=garching --parallel per-node -- uptime',
    'tendril run --with data.csv -- python3 train.py',
    'tendril run -- resize.wasm photo.jpg',
  ).action(async (words: string[], flags: RunFlags, called: Command) => {
    const name = toName(basename(words[0] ?? '')) || 'run';
    const id = fullId(newRunId(name, Math.random()), await chooseNamespace(shell, called));
    const { detach, on: select, with: named = [], ...rules } = flags;
    const guard = await UploadGuard.open(shell, called.optsWithGlobals());
    const chosen = await programOf(shell, guard, words);
    const spec = { ...chosen, select, ...rules };
    try {
      await withClient(shell, called, async (client) => {
        const files = filesOf(shell, chosen, words, named);
        await withRunFiles(client, shell, guard, files, (artifacts) =>
          new RunClient(client.transport).submit([{ id, name, spec: { ...spec, artifacts } }]),
        );
        if (detach) shell.stdout.write(`${id}\n`);
        else endAs(shell, await showRun(client, shell, id));
      });
    } catch (error) {
      if (shell.interrupted.aborted && !detach) await cancel(shell, called, id);
      throw error;
    }
  });
}

/**
 * Returns the files to upload with the program. A script needs no upload because it is embedded in
 * the spec. A module may come from any path, and is stored under its base name.
 */
function filesOf(
  shell: Shell,
  program: RunProgram,
  words: readonly string[],
  named: readonly string[],
): SentFile[] {
  const [first = '', ...args] = words;
  const paths = filesToSend(shell, program.runtime === 'process' ? words : ['', ...args], named);
  const files = paths.map((path) => ({ source: path, path }));
  if (program.runtime !== 'wasm') return files;
  const { module } = program;
  return [{ source: first, path: module }, ...files.filter(({ path }) => path !== module)];
}

/**
 * Validates a label selector, expanding a node path such as `node=shop/n1` (as `get nodes` shows
 * it) to `cluster=shop,node=n1`.
 */
function labels(written: string): string {
  const text = written.replace(/\bnode=([^,/=]+)\/([^,/]+)/g, 'cluster=$1,node=$2');
  selectorOption(text);
  return text;
}

function parallel(text: string): RunFlags['parallel'] {
  const coverage = coverageSchema.safeParse(text);
  if (coverage.success) return coverage.data;
  if (!/^\d+$/.test(text))
    throw new InvalidArgumentError('Expected a whole number, per-node or per-site.');
  return Number(text);
}

/**
 * Cancels the run over a new connection, because Ctrl-C has aborted the command's own connection.
 */
async function cancel(shell: Shell, called: Command, id: string): Promise<void> {
  const interrupted = new AbortController().signal;
  await withClient({ ...shell, interrupted }, called, (client) =>
    new RunClient(client.transport).cancel(id),
  ).catch(
    (error: Error) =>
      void shell.stderr.write(`warning: ${id} may still be running: ${printable(error.message)}\n`),
  );
}
