/** `--example federated`: three sites train one model (examples/federated/tasks.yaml). */

import { ObjectClient } from '../features/artifacts/cli/object-client.ts';
import { RunClient } from '../features/tasks/cli/run-client.ts';
import { taskKind } from '../features/tasks/core/kinds/task/kind.ts';
import type { TaskView } from '../features/tasks/core/kinds/task/schema.ts';
import type { RunView } from '../features/tasks/core/run-view.ts';
import type { DemoExample, ExampleStage } from './example.ts';

const ROUNDS = 8;
const WAIT_MS = 20_000;

export const federated: DemoExample = {
  summary: 'three sites train one model without sharing their data',
  // The scripts of the example contain these names.
  sites: [
    { cluster: 'oulu', position: '65.0593,25.4663', nodes: ['n1'] },
    { cluster: 'munich', position: '48.1497,11.5679', nodes: ['n1'] },
    { cluster: 'messina', position: '38.1897,15.5534', nodes: ['n1'] },
  ],
  run: trainTogether,
  commands: [
    'tendril task submit train --follow    # one more round',
    'tendril object list    # the model and the updates',
    'tendril get tasks',
  ],
};

async function trainTogether({ edge: { client }, say, tendril }: ExampleStage): Promise<void> {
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
