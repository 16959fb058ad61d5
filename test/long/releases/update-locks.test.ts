/** Update locks with curl and the library, in a process and in containers (ADR 0026). */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { UpdateLock, UpdateWaitingError } from '../../../library/tendril-lock.mjs';
import { buildImage } from '../../rig/debian-image.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { startDockerRig } from '../../rig/docker.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';
import { startPodmanRig } from '../../rig/podman.ts';

const BOUND_MS = 120_000;
const timeout = 5 * BOUND_MS;

async function cli(site: Deployment, line: string, ...words: string[]): Promise<string> {
  const { exitCode, stderr, stdout } = await site.cli(
    '--context',
    'root',
    ...line.split(' '),
    ...words,
  );
  expect(exitCode, `${line}\n${stdout}${stderr}`).toBe(0);
  return stdout;
}

/** Resolves with the response's body and status. */
function curl(
  site: Deployment,
  service: string,
  request: string,
  socket = '/run/tendril/tendril.sock',
): Promise<string> {
  const script = `curl -sS -w ' %{http_code}' --unix-socket ${socket} -X ${request}`;
  return cli(site, `exec ${service} -- sh -c`, script);
}

function shows(site: Deployment, line: string, pattern: RegExp): Promise<unknown> {
  const check = async () => {
    expect(await cli(site, line)).toMatch(pattern);
    return true;
  };
  return site.until(`${line} shows ${pattern}`, check, BOUND_MS);
}

inOwnNetwork('programs hold off updates', fileURLToPath(import.meta.url), () => {
  test('a process at a site keeps its lock while tendril restarts', { timeout }, async () => {
    const site = await startDeployment();
    onTestFinished(() => site.close());
    const box = await site.addOrchestrator('ulm', 'root', true);
    const update = { provenAfter: '1s', maxLock: '10m', order: 'stop-first' } as const;
    // The program ignores its stop signal, so its socket can be seen while the lock is closed.
    const command = ['sh', '-c', 'test $VERSION = 1 && trap "" TERM; exec sleep 9999'];
    const apply = (VERSION: string) =>
      site.apply('root', 'till', {
        command,
        env: { VERSION },
        replicas: 'per-site',
        stopGrace: '10m',
        update,
      });
    await apply('1');
    await site.running('root', 'till', 1, BOUND_MS);
    const processes = box.instances();
    const { pid } = processes.at(-1) ?? {};
    const [, path] =
      /TENDRIL_SOCKET=([^\0]+)/.exec(readFileSync(`/proc/${pid}/environ`, 'utf8')) ?? [];
    expect(await curl(site, 'till', 'PUT t/lock?ttl=1h', path)).toBe(
      '{"ttlMs":600000,"isUpdateWaiting":false} 200',
    );
    for (const bad of ['?ttl=0s', '?ttl=soon', '?tll=1s', '?reason=%1b', ' -d {}'])
      expect(await curl(site, 'till', `PUT t/lock${bad}`, path), bad).toMatch(/ 400$/);
    expect(await curl(site, 'till', 'DELETE t/lock', path)).toBe(' 204');

    const lock = new UpdateLock({ socketPath: `/proc/${pid}/root${path}`, ttlMs: timeout });
    await lock.run('payment', async () => {
      await lock.run('payment', () => undefined);
      await box.kill();
      expect(await lock.run('payment', () => 'paid')).toBe('paid');
      await box.start();
      await apply('2');
      await shows(site, 'get service till -o json', /till-\S+ holds an update lock: payment/);
      await expect(lock.run('payment', () => undefined)).rejects.toThrow(UpdateWaitingError);
      expect(box.instances()).toEqual(processes);
    });
    await shows(site, 'get instances --site ulm', /STOPPING/);
    await expect(lock.run('payment', () => undefined)).rejects.toThrow(UpdateWaitingError);
    box.killInstances();
    await shows(site, 'exec till -- env', /VERSION=2/);
  });

  test.each(['docker', 'podman', 'builtin'])(
    'a till from a Compose file holds off the update of its database on %s',
    { timeout },
    async (backend) => {
      const engine =
        backend === 'builtin'
          ? undefined
          : await (backend === 'docker'
              ? startDockerRig({ place: { command: [] } })
              : startPodmanRig());
      onTestFinished(() => engine?.stop());
      const site = await startDeployment({
        rootWorks: true,
        env: { DOCKER_HOST: engine?.dockerHost ?? '' },
        flags: () => ['--containers', engine ? 'engine' : 'builtin'],
      });
      onTestFinished(() => site.close());
      const { archive, name: image } = await buildImage({
        name: 'localhost/curl:test',
        programs: ['/usr/bin/curl'],
        copies: [],
        files: {},
        user: { name: 'till', id: 1234, owns: ['/data'] },
        config: { Cmd: ['sleep', '9999'], User: 'till', Env: ['PATH=/usr/bin:/bin'] },
      });
      await cli(site, `image push ${image} --archive ${archive}`);
      const apply = (VERSION: string, ...flags: string[]) => {
        const common = { image, network_mode: 'none', stop_grace_period: '1s' };
        const services = {
          db: { ...common, environment: { VERSION }, volumes: ['data:/data'] },
          till: { ...common, 'x-tendril': { update: { maxLock: '10m' } } },
        };
        const project = { name: 'shop', services, volumes: { data: {} } };
        writeFileSync(join(site.directory, 'compose.yaml'), JSON.stringify(project));
        return cli(site, 'apply -f compose.yaml', ...flags);
      };
      await apply('1', '--wait');
      expect(await curl(site, 'shop-till', "PUT 't/lock?ttl=10m&reason=payment'")).toMatch(/ 200$/);
      await apply('2');
      await shows(site, 'get app shop -o json', /shop-till-\S+ holds an update lock: payment/);
      expect(await curl(site, 'shop-till', 'PUT t/lock')).toContain('"isUpdateWaiting":true');
      expect(await cli(site, 'exec shop-db -- env')).toContain('VERSION=1');
      await curl(site, 'shop-till', 'DELETE t/lock');
      await shows(site, 'exec shop-db -- env', /VERSION=2/);
      const isOpen = async () =>
        (await curl(site, 'shop-till', 'PUT t/lock?ttl=1s')).endsWith('200');
      await site.until('the lock has reopened', isOpen, BOUND_MS);
    },
  );
});
