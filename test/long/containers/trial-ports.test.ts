/** A Compose service without a health check, on both backends (trial-ports/stay-open). */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../../rig/deployment.ts';
import { startDockerRig } from '../../rig/docker.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';

const projectOf = (script: string, port: number) => ({
  name: 'shop',
  services: {
    till: {
      image: 'till:1',
      stop_grace_period: '100ms',
      ports: [`${port + 1}:443`, `${port}:80`],
      command: ['sh', '-c', script],
      'x-tendril': { update: { provenAfter: '3s', deadline: '8s' } },
    },
  },
});

const serve = (text: string, address = '80') =>
  `echo ${text} >/index.html; exec httpd -f -p ${address} -h /`;

inOwnNetwork('a release must keep its ports open', import.meta.filename, () => {
  test.each(['builtin', 'engine'])('with the backend %s', { timeout: 300_000 }, async (backend) => {
    // The two runs share a network, in which the first leaves its forwarding rules.
    const port = backend === 'builtin' ? 8080 : 8090;
    const engine = await startDockerRig({ place: { command: [] } });
    onTestFinished(() => engine.stop());
    const site = await startDeployment({
      rootWorks: true,
      env: { DOCKER_HOST: engine.dockerHost },
    });
    onTestFinished(() => site.close());
    await site.root.stop();
    await site.root.start(['--containers', backend]);
    expect((await site.cli('describe', 'node', 'root')).stdout).toMatch(
      new RegExp(`Containers:? +${backend}`),
    );
    await engine.makeBusyboxImage('till:1');
    expect(await site.cli('image', 'push', 'till:1')).toMatchObject({ exitCode: 0 });
    const release = async (script: string) => {
      writeFileSync(join(site.directory, 'compose.yaml'), JSON.stringify(projectOf(script, port)));
      const { exitCode, stderr } = await site.cli('apply', '-f', 'compose.yaml', '--wait');
      return `${exitCode} ${stderr}`;
    };
    const servesTwo = async () => {
      const { stdout } = await promisify(execFile)('curl', ['-sm1', `http://127.0.0.1:${port}`]);
      return stdout.trim() === 'two';
    };

    for (const script of [serve('one'), `sleep 2; ${serve('two')}`]) {
      expect(await release(script)).toMatch(/^0/);
      const hasWorked = async () => {
        const { stdout } = await site.cli('history', 'shop', '-o', 'json');
        return JSON.parse(stdout).items.at(-1).outcome === 'worked';
      };
      await site.until('the release has worked', hasWorked, 30_000);
    }
    for (const script of ['exec sleep 1000', serve('hidden', '127.0.0.1:80')]) {
      expect(await release(script)).toMatch(/^1.*port 80 refuses connections/s);
      const isRestored = async () => {
        const { stdout } = await site.cli('get', 'services', '-o', 'json');
        return JSON.parse(stdout).items[0].phase === 'RUNNING';
      };
      await site.until('the rollback has finished', isRestored, 30_000);
      await site.until('the last good release serves', servesTwo, 60_000);
    }
  });
});
