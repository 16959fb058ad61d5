/** `--example federated`: three sites train one model (examples/federated/tasks.yaml). */

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { ObjectClient } from '../features/artifacts/cli/object-client.ts';
import { RunClient } from '../features/tasks/cli/run-client.ts';
import { taskKind } from '../features/tasks/core/kinds/task/kind.ts';
import type { TaskView } from '../features/tasks/core/kinds/task/schema.ts';
import type { RunView } from '../features/tasks/core/run-view.ts';
import { type Edge, environmentOf } from './edge.ts';
import { BIN_DIRECTORY, EXAMPLES_DIRECTORY } from './plan.ts';

const ROUNDS = 8;
const WAIT_MS = 20_000;

const say = (text: string) => void process.stdout.write(`${text}\n`);

export async function trainTogether(edge: Edge, signal: AbortSignal): Promise<void> {
  const { client, directory } = edge;
  const tendril = async (...words: readonly string[]) => {
    say(`$ tendril ${words.join(' ')}`);
    const options = { cwd: dirname(EXAMPLES_DIRECTORY), env: environmentOf(directory), signal };
    const program = join(BIN_DIRECTORY, 'tendril');
    say((await promisify(execFile)(program, words, options)).stdout.trimEnd());
  };
  await tendril('apply', '-f', 'examples/federated/tasks.yaml');
  await tendril('object', 'set', 'model', 'examples/federated/model.json');
  say(`
Training for ${ROUNDS} rounds. To start a round yourself: tendril task submit train

The table shows each model's prediction error in kW at the start of the round,
measured on data from all sites. TOGETHER is the averaged model, and VERSION is
its version. Each of the other models is trained by one site alone.

ROUND   VERSION  TOGETHER      OULU    MUNICH   MESSINA`);
  const runs = new RunClient(client.transport);
  for (let round = 1; round <= ROUNDS; round++) {
    const { version } = await new ObjectClient(client.transport).get('model');
    const id = `train-${round}`;
    await runs.submit([{ id, name: 'train' }]);
    await untilSucceeded(runs, id);
    // The success of `train` has started it.
    const { lastRun } = (await client.resource(taskKind, 'average')) as TaskView;
    const { parts } = await untilSucceeded(runs, lastRun?.id ?? '');
    say(`${String(round).padStart(5)}${String(version).padStart(10)}${parts[0]?.output.trimEnd()}`);
  }
}

async function untilSucceeded(runs: RunClient, id: string): Promise<RunView> {
  let run = await runs.get(id, WAIT_MS);
  while (run.endedAtMs === null) run = await runs.get(id, WAIT_MS);
  const failed = run.parts.find(({ state }) => state !== 'SUCCEEDED');
  if (failed) throw new Error(`${id} has failed: ${failed.output || failed.reason}`);
  return run;
}

/** Resolves when `signal` aborts. */
export async function stayUp({ directory }: Edge, signal: AbortSignal): Promise<void> {
  say(`
The clusters run until Ctrl-C. In another terminal:
  . ${directory}/env    # run this first
  tendril task submit train --follow    # one more round
  tendril object list    # the model and the updates
  tendril get tasks
  tendril dashboard    # open the dashboard in a browser`);
  if (!signal.aborted) await once(signal, 'abort');
}
