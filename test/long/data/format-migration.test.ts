/** The real release 0.1.0 and this checkout take turns on one data directory. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LAUNCH } from '../../../src/adapters/versions/launch.ts';
import { openState } from '../../compatibility/open-state.ts';
import { findData, listReleases, run, WAIT_MS } from '../../compatibility/recordings.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { useEarlierRelease } from '../../rig/earlier-release.ts';
import { Etcd, logFlagsOf } from '../../rig/etcd.ts';
import { startGroup } from '../../rig/group.ts';
import { ensureBuilt, PROGRAM, type TendrilProcess } from '../../rig/tendril-process.ts';

const earlier = useEarlierRelease();
const LONG_MS = 300_000;

/** Returns a program that starts this checkout as the launcher does for a trial. */
function writeTrial({ directory }: Deployment): string {
  const [path, program] = [join(directory, 'trial.mjs'), join(PROGRAM, '../../dist/tendril.js')];
  writeFileSync(path, `process.env.${LAUNCH.previous} = '1'; await import('${program}');`);
  return path;
}

async function switchTo(node: TendrilProcess, program: string): Promise<void> {
  await node.kill();
  node.program = program;
  await node.start();
}

test(
  'conversion/trial-keeps-original: a shop fails a trial, runs on, and is upgraded without a restart',
  async () => {
    await ensureBuilt();
    const shop = await openState('steady');
    onTestFinished(() => shop.abandon());
    const trial = writeTrial(shop);
    const readStarts = () =>
      [...findData(shop, 'ulm').values()].map((one) => readFileSync(join(one, 'starts'), 'utf8'));
    const recorded = readStarts();
    const expected = recorded.map((starts) => `${starts}2 ulm EUR key\n`);
    for (const [at, program] of [
      earlier.program,
      trial,
      earlier.program,
      trial,
      PROGRAM,
    ].entries()) {
      for (const name of ['ulm', 'root']) await switchTo(shop.node(name), program);
      await shop.until(
        'all have started',
        () => readStarts().every((one, k) => one !== recorded[k]),
        WAIT_MS,
      );
      // This service runs only once the site follows the root again.
      const spec = {
        runtime: 'process',
        command: ['sleep', '1d'],
        replicas: 'per-site',
        resources: { cpu: 0.1, memory: '32Mi' },
        update: { provenAfter: '1s' },
      };
      const probe = {
        apiVersion: 'tendril/v1',
        kind: 'Service',
        metadata: { name: `probe${at}` },
        spec,
      };
      writeFileSync(join(shop.directory, 'probe.yaml'), JSON.stringify(probe));
      await run(shop, 'apply -f probe.yaml --wait');
      expect([listReleases(shop, 'ulm'), readStarts()]).toEqual([
        'archive=2 db=2 till=2',
        expected,
      ]);
      expect(await run(shop, 'get volumes')).not.toMatch(/missing|unknown/);
    }
    const probes = (await run(shop, 'get services')).match(/^probe\d/gm);
    expect(probes).toEqual(['probe0', 'probe2', 'probe3', 'probe4']);
    await expect(switchTo(shop.node('ulm'), earlier.program)).rejects.toThrow('has format 5');
  },
  LONG_MS,
);

test(
  'a log in etcd is converted only when the trial is over',
  async () => {
    const etcd = await Etcd.start({ tls: true, auth: true });
    onTestFinished(() => etcd.stop());
    const flags = logFlagsOf(etcd);
    const site = await startDeployment({
      rootWorks: true,
      flags: () => flags,
      program: () => earlier.program,
    });
    onTestFinished(() => site.abandon());
    await site.apply('root', 'db', { volumes: [{ name: 'data', path: 'data' }] });
    const [instance] = await site.running('root', 'db', 1);
    const trial = writeTrial(site);
    for (const [at, program] of [trial, earlier.program, trial, PROGRAM, PROGRAM].entries()) {
      await switchTo(site.root, program);
      await site.apply('root', `probe${at}`, { replicas: 0 });
      expect(await site.running('root', 'db', 1)).toMatchObject([
        { id: instance?.id, restarts: 0 },
      ]);
    }
    const names = (await site.api('root').services()).map(({ name }) => name);
    expect(names).toEqual(['db', 'probe1', 'probe2', 'probe3', 'probe4']);
  },
  LONG_MS,
);

test(
  'conversion/one-replica: an installed package refuses a group, and formats never share a log',
  async () => {
    let program = earlier.program;
    const group = await startGroup({ voters: 2, program: () => program });
    const { site } = group;
    onTestFinished(() => site.abandon());
    const { id } = await group.run('lasting', { placement: { node: 'root' } });
    await expect(switchTo(site.root, PROGRAM)).rejects.toThrow('its group also has n2');
    await switchTo(site.root, earlier.program);
    await group.settled();
    await group.remove('n2');
    await site.node('n2').stop();

    program = PROGRAM;
    await expect(site.addReplica('early', 'root', 'voter')).rejects.toThrow('has data format 4');
    await site.api('root').removeChild('node', 'early');
    await switchTo(site.root, PROGRAM);
    program = earlier.program;
    await expect(site.addReplica('old', 'root', 'voter')).rejects.toThrow('cannot share a log');
    program = PROGRAM;
    await group.join('n3', 'voter');
    expect(await site.running('n3', 'lasting', 1)).toMatchObject([{ id, restarts: 0 }]);
  },
  LONG_MS,
);
