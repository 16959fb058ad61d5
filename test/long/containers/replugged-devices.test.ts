/** A device returns with another number behind the same link, as a USB adapter does (ADR 0039). */
import { rmSync, symlinkSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { serviceSchema } from '../../../src/core/model/spec/service.ts';
import { startDeployment } from '../../rig/deployment.ts';
import { DeviceFiles } from '../../rig/device-files.ts';
import { startDockerRig } from '../../rig/docker.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';

/** The first device reads as /dev/null does, and the second as /dev/zero. */
const READ = 'while true; do echo "read $(head -c 1 /dev/printer | wc -c)"; sleep 1; done';

inOwnNetwork('a container gets a device that is plugged in again', import.meta.filename, () => {
  test.each(['builtin', 'engine'])('with %s', { timeout: 300_000 }, async (backend) => {
    const files = new DeviceFiles();
    onTestFinished(() => files.close());
    const engine = await startDockerRig({ place: { command: [] } });
    onTestFinished(() => engine.stop());
    const site = await startDeployment({
      rootWorks: true,
      env: { DOCKER_HOST: engine.dockerHost },
      flags: () => ['--containers', backend],
    });
    onTestFinished(() => site.close());
    await engine.makeBusyboxImage('till:1');
    expect(await site.cli('image', 'push', 'till:1')).toMatchObject({ exitCode: 0 });
    const link = files.pathOf('by-id');
    symlinkSync(files.plug('ttyUSB0', 3), link);
    const devices = [{ source: link, target: '/dev/printer' }];
    const command = ['sh', '-c', READ];
    const spec = { runtime: 'container', image: 'till:1', command, devices, stopGrace: 0 };
    const manifest = {
      apiVersion: 'tendril/v1',
      kind: 'Service',
      metadata: { name: 'till' },
      spec,
    };
    await site.api('root').apply([serviceSchema.parse(manifest)], { dryRun: false });
    const untilRead = (text: string) => {
      const hasRead = async () => {
        const [instance] = await site.api('root').instances('till');
        const output = instance && (await site.output('root', instance.id).catch(() => ''));
        return instance?.state === 'RUNNING' && output?.includes(text) && instance;
      };
      return site.until(`the till prints "${text}"`, hasRead, 120_000);
    };
    await untilRead('read 0');

    rmSync(link);
    files.unplug('ttyUSB0');
    symlinkSync(files.plug('ttyUSB1', 5), link);
    expect(await untilRead('read 1')).toMatchObject({
      restarts: 0,
      reason: `${link} was plugged in, restarted`,
    });
    await site.remove('root', 'till');
  });
});
