/** Connects the streams of a spawned command, and kills its processes when it is aborted. */
import type { ChildProcess } from 'node:child_process';
import { PassThrough, pipeline, type Readable } from 'node:stream';
import type { Clock } from '../../../ports/clock.ts';
import type {
  CommandRequest,
  CommandStreams,
  RunningCommand,
  RuntimeExit,
} from '../../../ports/runtime.ts';
import { endProcessTree, type ProcessTree } from '../linux/process-tree.ts';
import { exitOf, type ProcessScope } from './run.ts';

export function followCommand(
  clock: Clock,
  child: ChildProcess,
  tree: ProcessTree & ProcessScope,
  { signal, streams }: Pick<CommandRequest, 'signal' | 'streams'>,
): RunningCommand {
  const output = new PassThrough();
  const { stdin, stdout, stderr } = child;
  stdout?.pipe(output, { end: false });
  if (streams && stdin && stderr) {
    pipeline(streams.input, stdin, () => undefined); // a command need not read its input
    void passErrors(stderr, streams);
  } else stderr?.pipe(output, { end: false });
  const exit = new Promise<RuntimeExit>((resolve) => {
    const ended = (exit: RuntimeExit): void => {
      signal.removeEventListener('abort', abort);
      stdout?.unpipe(output);
      output.end();
      resolve(exit);
    };
    const abort = async (): Promise<void> => {
      await endProcessTree(clock, tree);
      // Report the exit without waiting for the output to close, because a process that escaped
      // the kill may keep it open.
      ended({ exitCode: null, reason: 'stopped' });
    };
    child.once('close', (code, killedBy) => ended(exitOf(code, killedBy, tree.cgroups)));
    if (signal.aborted) void abort();
    else signal.addEventListener('abort', abort);
  });
  return { output, exit };
}

async function passErrors(stderr: Readable, { writeErrors }: CommandStreams): Promise<void> {
  for await (const bytes of stderr) await writeErrors(bytes);
}
