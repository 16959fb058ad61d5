/** A per-site database at a one-box site whose data goes missing (ADR 0030). */
import { cpSync, existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startDeployment } from '../rig/deployment.ts';

test('a site starts no database without its volume, until it is back or given up', async () => {
  const deployment = await startDeployment({ wires: true });
  try {
    let ulm = await deployment.addOrchestrator('ulm', 'root', true);
    const volumes = () => join(ulm.directory, 'volumes');
    const starts = () => join(volumes(), 'db.1/data/starts');
    const started = (count: number) =>
      deployment.until(
        `the volume has seen ${count} starts`,
        () => readFileSync(starts(), 'utf8') === 'x'.repeat(count),
        30_000,
      );
    const waits = (orchestrator: string) =>
      deployment.until(
        `${orchestrator} says why db waits`,
        async () =>
          (await deployment.api(orchestrator).instances()).some(({ reason }) =>
            reason.includes('tendril volume accept-loss db/data'),
          ),
        30_000,
      );
    const rootShows = (problem: string | undefined) =>
      deployment.until(
        `the root shows the volume as ${problem ?? 'ok'}`,
        async () => {
          const [volume] = await deployment.api('root').volumes();
          return volume?.problem === problem && volume?.id;
        },
        30_000,
      );
    const spec = {
      replicas: 'per-site' as const,
      command: ['sh', '-c', 'printf x >> data/starts; exec sleep 1000000'],
      volumes: [{ name: 'data', path: 'data' }],
    };
    await deployment.apply('root', 'db', spec);
    await started(1);
    const first = await rootShows(undefined);

    // The disk goes missing under the running database, and an update does not stop the database.
    const aside = join(deployment.directory, 'aside');
    const running = await deployment.api('ulm').instances();
    renameSync(volumes(), aside);
    await deployment.apply('root', 'db', { ...spec, env: { VERSION: '2' } });
    await waits('ulm');
    expect(await deployment.api('ulm').instances()).toContainEqual(
      expect.objectContaining({ id: running[0]?.id, state: 'RUNNING' }),
    );
    await deployment.apply('root', 'db', spec);
    await deployment.until(
      'the update has ended',
      async () => (await deployment.api('ulm').instances()).length === 1,
      30_000,
    );
    renameSync(aside, volumes());

    // The site reboots offline, without its second disk.
    const disk = join(deployment.directory, 'disk');
    deployment.wire('ulm').refuse();
    await ulm.powerCut();
    renameSync(volumes(), disk);
    await ulm.start();
    await waits('ulm');
    expect(existsSync(starts())).toBe(false);
    cpSync(disk, volumes(), { recursive: true });
    await started(2);

    // The folder is lost, and the operator gives it up at the root.
    await ulm.powerCut();
    rmSync(join(volumes(), 'db.1/data'), { recursive: true });
    deployment.wire('ulm').heal();
    await ulm.start();
    await rootShows('missing');
    await waits('root');
    const accepted = await deployment.cli('--context', 'root', 'volume', 'accept-loss', 'db/data');
    expect(accepted.stdout).toContain('volume/db/data loss accepted');
    await started(1);
    const second = await rootShows(undefined);
    expect(second).not.toBe(first);

    // The box is reinstalled under its name.
    await ulm.powerCut();
    rmSync(ulm.directory, { recursive: true });
    const remove = ['--context', 'root', 'cluster', 'remove', 'ulm'];
    expect((await deployment.cli(...remove)).stderr).toContain('volume/db/data');
    await deployment.cli(...remove, '--accept-loss');
    ulm = await deployment.addOrchestrator('ulm', 'root', true);
    await waits('root');
    expect(await rootShows('missing')).toBe(second);
    expect(existsSync(starts())).toBe(false);
    await deployment.api('root').acceptVolumeLoss('db/data', 'ulm');
    await started(1);
  } finally {
    await deployment.close();
  }
});
