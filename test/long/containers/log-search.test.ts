/** What a search in logs finds with each container backend. */
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../../rig/deployment.ts';
import { startDockerRig } from '../../rig/docker.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';
import { startPodmanRig } from '../../rig/podman.ts';

inOwnNetwork('a search finds the output of earlier containers', import.meta.filename, () => {
  test.each(['docker', 'podman', 'builtin'])('with %s', { timeout: 280_000 }, async (backend) => {
    const engine = await (backend === 'podman'
      ? startPodmanRig()
      : startDockerRig({ place: { command: [] } }));
    onTestFinished(() => engine.stop());
    const site = await startDeployment({
      rootWorks: true,
      env: { DOCKER_HOST: engine.dockerHost },
      flags: () => ['--containers', backend === 'builtin' ? 'builtin' : 'engine'],
    });
    onTestFinished(() => site.close());
    const cli = async (line: string, input = '') => {
      const run = await site.cliWithInput(input, ...line.split(' '));
      expect(run.exitCode, `${line}\n${run.stderr}${site.root.tail()}`).toBe(0);
      return run;
    };
    const apply = (script: string) => {
      const spec = {
        runtime: 'container',
        image: 'db:1',
        command: ['sh', '-c', `${script}; until rm /crash 2>/dev/null; do sleep 0.2; done; exit 1`],
        networks: [{ name: 'back' }],
        stopGrace: '100ms',
        update: { provenAfter: '1s' },
      };
      const manifest = {
        apiVersion: 'tendril/v1',
        kind: 'Service',
        metadata: { name: 'db' },
        spec,
      };
      return cli('apply -f - --wait --yes', JSON.stringify(manifest));
    };
    const expectFound = (...texts: string[]) =>
      expect
        .poll(async () => (await cli('logs db --grep ^v')).stdout.match(/(?<= \| ).*/g), {
          timeout: 60_000,
        })
        .toEqual(texts);
    await engine.makeBusyboxImage('db:1');
    await cli('image push db:1');

    await apply('echo v1');
    await apply('echo v2 >&2');
    await expectFound('v1', 'v2');
    await site.cli('exec', 'db', '--', 'touch', '/crash');
    await expectFound('v1', 'v2', 'v2');
    await site.root.kill();
    await site.root.start();
    await expectFound('v1', 'v2', 'v2');

    if (backend !== 'builtin') {
      // A container cannot start once its network is gone, so the node replaces the container.
      const before = await engine.docker('ps', '-q');
      await site.root.stop();
      await engine.docker('kill', before);
      await engine.docker('network', 'prune', '-f');
      await site.root.start();
      await expectFound('v1', 'v2', 'v2', 'v2');
      if (backend === 'docker') expect(await engine.docker('ps', '-q')).not.toBe(before);
    }

    // With Podman, a node notices only a log that fills up some time after the start.
    const pause = `sleep ${backend === 'podman' ? 31 : 0}`;
    await apply(`echo early; ${pause}; yes "$(printf %0999d 0)" | head -n 12000; echo written`);
    const isWritten = async () => (await cli('logs db -n 1')).stdout.includes('written');
    await site.until('the output is written', isWritten, 90_000);
    const warning = () => cli('logs db --grep early').then(({ stderr }) => stderr);
    await expect.poll(warning, { timeout: 20_000 }).toContain('has discarded part of its output');
    await cli('delete service db --yes');
    expect(await warning()).toContain('has discarded part of its output');
    expect((await cli('logs db --grep written')).stdout).toContain('written');
  });
});
