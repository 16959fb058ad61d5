/** Nodes that cannot close ports or confine containers (guards/lack-is-unsuitable). */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { startDockerRig } from '../../rig/docker.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';

const IMAGE = 'tendril-guards:1';
const CONTAINER = { runtime: 'container', image: IMAGE, stopGrace: '1s' };
const QUICK = { update: { provenAfter: '1s' }, stopGrace: '1s' };

async function cli(site: Deployment, ...words: string[]): Promise<string> {
  const { exitCode, stderr, stdout } = await site.cli(...words);
  expect(exitCode, `${words.join(' ')}\n${stdout}${stderr}${site.root.tail()}`).toBe(0);
  return stdout;
}

function write(site: Deployment, name: string, spec: object, kind = 'Service'): string[] {
  const manifest = { apiVersion: 'tendril/v1', kind, metadata: { name }, spec };
  writeFileSync(join(site.directory, `${name}.yaml`), JSON.stringify(manifest));
  return ['-f', `${name}.yaml`];
}

async function untilShown(site: Deployment, line: string, text: string): Promise<void> {
  const show = async () => (await site.cli(...line.split(' '))).stdout;
  await expect.poll(show, { interval: 2_000, timeout: 240_000 }).toContain(text);
}

/** Returns a PATH on which `program` can be replaced with a script, and restored with null. */
function createStandIn(program: string) {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-path-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const set = (script: string | null) =>
    script === null
      ? rmSync(join(folder, program))
      : writeFileSync(join(folder, program), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return { PATH: `${folder}:${process.env.PATH}`, set };
}

async function startEngine() {
  const docker = await startDockerRig({ own: true });
  onTestFinished(() => docker.stop());
  await docker.makeBusyboxImage(IMAGE);
  return docker;
}

inOwnNetwork('guards', fileURLToPath(import.meta.url), () => {
  test('a site that loses nft keeps its service, and accepts no new one', async () => {
    const nft = createStandIn('nft');
    const site = await startDeployment({ clusters: { ulm: 1 }, env: { PATH: nft.PATH } });
    onTestFinished(() => site.close());
    const command = [
      process.execPath,
      '-e',
      "require('net').createServer().listen(process.env.PORT)",
    ];
    const closed = { runtime: 'process', command, replicas: 'per-site', ...QUICK };
    const spec = { ...closed, ports: [{ reach: 'services' }] };
    await cli(site, 'apply', '--wait', ...write(site, 'db', spec));

    nft.set('echo broken >&2; exit 1');
    await untilShown(site, 'status', 'cannot close ports: nft failed: broken');
    await cli(site, 'apply', ...write(site, 'new', spec));
    await untilShown(site, 'describe service new', 'cannot close ports');
    await cli(site, 'apply', '--wait', ...write(site, 'db', { ...spec, env: { RELEASE: '2' } }));
    expect(await cli(site, 'get', 'instances')).not.toContain('new-');

    nft.set(null);
    await site.running('root', 'new', 1, 120_000);
  }, 400_000);

  test("an engine with an old runc runs an administrator's containers, but no developer's", async () => {
    const docker = await startEngine();
    // The engine of the tests comes from Debian 12.
    expect(await docker.docker('version')).toMatch(/runc:\s+Version:\s+1\.1\./);
    const site = await startDeployment({
      rootWorks: true,
      env: { DOCKER_HOST: docker.dockerHost },
    });
    onTestFinished(() => site.close());
    const created = await cli(
      site,
      ...'user create eve --role developer --namespace default'.split(' '),
    );
    const asEve = ['--token', created.trim()];
    const spec = { ...CONTAINER, command: ['sleep', '1d'] };
    await cli(site, 'apply', '--wait', ...write(site, 'own', { ...spec, confined: true }));

    const reason = "cannot confine developers' containers: upgrade runc 1.1";
    await cli(site, 'apply', ...asEve, ...write(site, 'web', spec));
    await untilShown(site, 'describe service web', reason);
    await cli(site, 'apply', ...asEve, ...write(site, 'job', spec, 'Task'));
    const [run] = /job-\w+/.exec(await cli(site, 'task', 'submit', 'job', ...asEve)) ?? [];
    await untilShown(site, `describe run ${run}`, reason);
    expect(await cli(site, 'doctor', 'root')).toContain(reason);
    expect((await docker.docker('ps', '-q')).split('\n')).toHaveLength(1);

    await cli(site, 'apply', '--wait', '-f', 'web.yaml');
  }, 400_000);

  test("a container's port is closed by default, even without nft", async () => {
    const [docker, nft] = [await startEngine(), createStandIn('nft')];
    nft.set('exit 1');
    const env = { DOCKER_HOST: docker.dockerHost, PATH: nft.PATH };
    const site = await startDeployment({ nodes: 2, env });
    onTestFinished(() => site.close());
    const web = (port: object) => ({
      ...CONTAINER,
      ...QUICK,
      command: ['sh', '-c', 'echo till >index.html; exec httpd -f'],
      ports: [{ containerPort: 80, ...port }],
      health: { readiness: { http: { path: '/' } } },
      placement: { node: 'root-1' },
    });
    // A socket on all addresses also responds on this one, as it does on the LAN.
    const isOpen = async () => {
      const [instance] = await site.running('root', 'web', 1, 60_000);
      const response = fetch(`http://127.0.0.2:${instance?.endpoints[0]?.port}/`);
      return response.then(({ ok }) => ok).catch(() => false);
    };
    await cli(site, 'apply', '--wait', ...write(site, 'web', web({ reach: 'network' })));
    expect(await isOpen()).toBe(true);
    const diff = await site.cli('diff', ...write(site, 'web', web({})));
    expect(diff.stdout).toContain('hostAddress: 127.0.0.1');
    await cli(site, 'apply', '--wait', '-f', 'web.yaml');
    expect(await isOpen()).toBe(false);

    const client = {
      runtime: 'process',
      command: ['sh', '-c', 'while sleep 1; do busybox wget -qO- "http://$WEB_ADDRESS/"; done'],
      uses: [{ service: 'web' }],
      placement: { node: 'root-2' },
    };
    await cli(site, 'apply', '--wait', ...write(site, 'client', client));
    await untilShown(site, 'logs client', 'till');
    await cli(site, 'rollback', 'web', '--wait');
    expect(await isOpen()).toBe(true);
  }, 400_000);

  test('a container does not run while its port cannot be closed', async () => {
    const [docker, nsenter] = [await startEngine(), createStandIn('nsenter')];
    const env = { DOCKER_HOST: docker.dockerHost, PATH: nsenter.PATH };
    const site = await startDeployment({ rootWorks: true, env });
    onTestFinished(() => site.close());
    nsenter.set('echo busy >&2; exit 1');
    const ports = [{ containerPort: 80, reach: 'services' }];
    await cli(
      site,
      'apply',
      ...write(site, 'db', { ...CONTAINER, command: ['httpd', '-f'], ports }),
    );
    await untilShown(site, 'describe service db', 'nft failed: busy');
    await site.until('it is killed', async () => (await docker.docker('ps', '-q')) === '', 60_000);

    nsenter.set(null);
    await site.running('root', 'db', 1, 120_000);
  }, 400_000);
});
