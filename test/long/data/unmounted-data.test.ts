/**
 * A per-site database is renamed, and is decided about at the root (volumes/no-silent-empty-start).
 */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../../rig/deployment.ts';

test('a renamed database waits at its site, adopts its data, and notices an emptied volume', async () => {
  const deployment = await startDeployment({ wires: true });
  onTestFinished(() => deployment.close());
  const ulm = await deployment.addOrchestrator('ulm', 'root', true);
  const root = deployment.api('root');
  const fileOf = (volume: string) => join(ulm.directory, 'volumes', volume, 'starts');
  const started = (volume: string, starts: string) =>
    deployment.until(
      `${volume} has seen the starts ${starts}`,
      () => readFileSync(fileOf(volume), 'utf8') === starts,
      60_000,
    );
  const waits = (text: string) =>
    deployment.until(
      `the site says: ${text}`,
      async () =>
        (await deployment.api('ulm').instances()).some((one) => one.reason.includes(text)),
      60_000,
    );
  const rootLists = (volume: string, problem?: string) =>
    deployment.until(
      `the root lists ${volume}`,
      async () =>
        (await root.volumes()).some(
          (one) => one.name === volume && one.id && one.problem === problem,
        ),
      60_000,
    );
  const apply = (service: string, volume: string, mark: string) =>
    deployment.applyAnyway('root', service, {
      replicas: 'per-site',
      command: ['sh', '-c', `printf ${mark} >> data/starts; exec sleep 1000000`],
      volumes: [{ name: volume, path: 'data' }],
    });
  await apply('db', 'data', 'a');
  await started('db.1/data', 'a');
  await rootLists('db/data');

  // The old release keeps serving, and the site gets the decision when it is back online.
  const [running] = await deployment.api('ulm').instances();
  await apply('db', 'pg', 'b');
  await waits('tendril volume adopt db/data db/pg');
  expect(await deployment.api('ulm').instances()).toContainEqual(
    expect.objectContaining({ id: running?.id, state: 'RUNNING' }),
  );
  await ulm.powerCut();
  await root.adoptVolume('db/pg', { from: 'db/data' });
  await ulm.start();
  await deployment.until(
    'the new release has the data',
    () => /^a+b$/.test(readFileSync(fileOf('db.1/pg'), 'utf8')),
    60_000,
  );
  await rootLists('db/pg');
  expect((await root.volumes()).map(({ name }) => name)).toEqual(['db/pg']);

  await apply('db', 'fresh', 'c');
  await waits('tendril volume accept-loss db/pg');
  await root.acceptVolumeLoss('db/pg');
  await started('db.1/fresh', 'c');

  await ulm.stop();
  await ulm.start();
  await rootLists('db/fresh');
  await ulm.powerCut();
  rmSync(fileOf('db.1/fresh'));
  await ulm.start();
  await waits('has lost all its files');
  await rootLists('db/fresh', 'missing');
});
