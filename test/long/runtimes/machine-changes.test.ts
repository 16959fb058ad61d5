/** A running node loses a runtime or its address, in namespaces of its own (ADR 0039). */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { serviceSchema } from '../../../src/core/model/spec/service.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';

const LIMIT_MS = 180_000;
const sh = (script: string) => promisify(execFile)('sh', ['-ec', script]);

inOwnNetwork('a node reports a lost runtime or address', import.meta.filename, () => {
  let site: Deployment;
  const untilConditions = (...types: string[]) => {
    const read = async () => {
      const { summary } = await site.api('root').child('node', 'root');
      const all = summary?.conditions?.map(({ type }) => type) ?? [];
      return all.filter((type) => /Broken|Address/.test(type)).sort();
    };
    return expect.poll(read, { timeout: 60_000, interval: 500 }).toEqual(types);
  };

  beforeAll(async () => {
    // As under systemd, an unmount has to reach the mount namespace of the instances.
    await sh(`mount --make-rshared /; ip address add 192.0.2.7/32 dev lo; mount -t tmpfs tmpfs /mnt
      ln -s $(command -v qemu-system-$(uname -m)) /mnt`);
    const env = { PATH: '/mnt:/usr/sbin:/usr/bin' };
    site = await startDeployment({ rootWorks: true, env, flags: () => ['--address', '192.0.2.7'] });
  }, LIMIT_MS);
  afterAll(() => site?.close(), LIMIT_MS);

  test.each([
    [
      'PythonBroken',
      'python3',
      { runtime: 'python', script: 'import time; print("up", flush=True); time.sleep(1e6)' },
    ],
    [
      'ProcessesBroken',
      'setpriv',
      { runtime: 'process', command: ['sh', '-c', 'echo up; exec sleep 1000000'] },
    ],
  ])('%s while %s fails', { timeout: LIMIT_MS }, async (type, name, spec) => {
    await sh(`mount --bind /usr/bin/false /usr/bin/${name}`);
    const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name }, spec };
    await site.api('root').apply([serviceSchema.parse(manifest)], { dryRun: false });
    await untilConditions(type);
    await sh(`umount --lazy /usr/bin/${name}`);
    await untilConditions();
    // A program that exits at once is also `running` for a moment.
    const readLogs = async () => (await site.cli('logs', name)).stdout;
    await expect.poll(readLogs, { timeout: 60_000, interval: 1_000 }).toMatch(/\bup$/m);
  });

  test('QEMU and the address are missed without any failure', { timeout: LIMIT_MS }, async () => {
    await sh(`ip address del 192.0.2.7/32 dev lo
      mount --bind /usr/bin/false /mnt/qemu-*; rm /mnt/qemu-*`);
    await untilConditions('AddressMissing', 'QemuBroken');
    await sh('ip address add 192.0.2.7/32 dev lo');
    await untilConditions('QemuBroken');
  });
});
