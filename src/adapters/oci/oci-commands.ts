/** Runs commands in containers (runtime/execute-as-program of ports/runtime.ts). */
import { randomUUID } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import * as z from 'zod/mini';
import { CodedError } from '../../core/model/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { CommandRequest, RunningCommand } from '../../ports/runtime.ts';
import { isHere } from '../shared/containers/listening-ports.ts';
import { readOrNull } from '../shared/linux/proc.ts';
import { endProcesses } from '../shared/linux/process-tree.ts';
import { startInTerminal } from '../shared/linux/terminal.ts';
import { followCommand } from '../shared/supervisor/follow-command.ts';
import { execute, runOf, startFailure } from '../shared/supervisor/run.ts';
import { formatConfig } from './bundle-config.ts';
import type { ContainerFolders } from './container-folders.ts';
import { findInstalled } from './machine-support.ts';
import { hostEnvironment } from './monitor.ts';

const configSchema = z.object({
  linux: z.object({ cgroupsPath: z.string() }),
  process: z.looseObject({ env: z.array(z.string()) }),
});

/**
 * Puts pipes between a command and tendril, and keeps the exit code. Unlike runc, crun would pass
 * on Node's sockets, which a command cannot open as /dev/stdout.
 */
const THROUGH_PIPES = [
  'exec 4>&1; exit $({ { { "$@" 3>&- 4>&- 5>&-; echo $? >&5; }',
  '2>&1 >&3 | cat >&2; } 3>&1 | cat >&4; } 5>&1)',
].join(' ');

export class OciCommands {
  readonly #clock: Clock;
  /** The function that aborts each running command. */
  readonly #running = new Set<() => Promise<void>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async start(
    id: string,
    folders: ContainerFolders,
    request: CommandRequest,
  ): Promise<RunningCommand> {
    const { signal, streams } = request;
    const terminal = streams?.terminal;
    if (terminal && !findInstalled('script'))
      throw new CodedError(
        'command_not_found',
        'a terminal needs script of util-linux on the node',
      );
    const runtime = folders.runtimeOf(folders.requireState());
    const config = configSchema.parse(
      JSON.parse(readFileSync(join(folders.bundle, 'config.json'), 'utf8')),
    );
    const file = join(folders.bundle, randomUUID());
    writeFileSync(file, formatConfig(processOf(config.process, request)));
    const wrapper =
      !terminal && basename(runtime[0]) === 'crun' ? ['sh', '-c', THROUGH_PIPES, 'sh'] : [];
    const command = [
      ...wrapper,
      ...runtime,
      'exec',
      '--process',
      file,
      '--pid-file',
      `${file}.pid`,
      id,
    ];
    const outer = new AbortController();
    // The command has its own session, which would survive the OCI runtime.
    const abort = async () => {
      const pid = Number(readOrNull(`${file}.pid`));
      if (isHere({ containerId: config.linux.cgroupsPath, pid }))
        await endProcesses(this.#clock, pid);
      outer.abort();
    };
    const cleanUp = () => {
      this.#running.delete(abort);
      signal.removeEventListener('abort', abort);
      for (const path of [file, `${file}.pid`]) rmSync(path, { force: true });
    };
    this.#running.add(abort);
    if (signal.aborted) outer.abort();
    signal.addEventListener('abort', abort);
    const onNode = { command, signal: outer.signal, streams };
    const starting = terminal
      ? startInTerminal((inner) => this.#spawn(inner), onNode, streams, terminal)
      : this.#spawn(onNode);
    void starting.then(({ exit }) => exit).then(cleanUp, cleanUp);
    return await starting;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#running].map((abort) => abort()));
  }

  async #spawn(request: CommandRequest): Promise<RunningCommand> {
    const [program = '', ...words] = request.command;
    const child = execute(
      { words: [program, ...words], environment: hostEnvironment() },
      ['pipe', 'pipe'],
      request.streams ? 'pipe' : 'ignore',
    );
    if (child.pid === undefined) throw await startFailure(child);
    const tree = { ...runOf(child, { cgroups: [], uid: null }), cgroup: null };
    return followCommand(this.#clock, child, tree, request);
  }
}

function processOf(
  program: z.output<typeof configSchema>['process'],
  { command, streams }: CommandRequest,
): object {
  if (!streams?.terminal) return { ...program, args: command, terminal: false };
  const { columns, rows, type } = streams.terminal;
  const env = [...program.env.filter((entry) => !entry.startsWith('TERM=')), `TERM=${type}`];
  return {
    ...program,
    args: command,
    env,
    terminal: true,
    consoleSize: { height: rows, width: columns },
  };
}
