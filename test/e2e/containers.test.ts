/**
 * Containers through root, cluster and node, on a real Docker Engine with images made from busybox.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { FileStore } from '../../src/adapters/file-store/store.ts';
import type { InstanceView } from '../../src/core/model/views/views.ts';
import { readProfile } from '../../src/server/up/profile.ts';
import { loadCases } from '../compose/cases.ts';
import { observeEngine } from '../compose/container-view.ts';
import { importProbeImages } from '../compose/probe-engine.ts';
import { CaseRunner } from '../compose/run-cases.ts';
import { expectedResultOf, tendrilTool } from '../compose/tendril-tool.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../rig/docker.ts';

let engine: DockerRig;
let site: Deployment;

beforeAll(async () => {
  engine = await startDockerRig();
  site = await startDeployment({ env: { DOCKER_HOST: engine.dockerHost } });
  await site.addOrchestrator('garching', 'root', false);
  await site.addNode('e580', 'garching', ['--memory', '1000M']);
});

afterAll(async () => {
  await site?.close();
  await engine?.stop();
});

/** Containers of this node, running ones only unless `all`. */
async function containers(...flags: string[]): Promise<string[]> {
  const profile = await readProfile(new FileStore(join(site.node('e580').directory, 'documents')));
  const filter = ['--filter', `label=tendril.node=${profile?.uid}`];
  const lines = await engine.docker('ps', '--no-trunc', '--format', '{{.ID}}', ...filter, ...flags);
  return lines.split('\n').filter(Boolean);
}

function running(service: string): Promise<InstanceView> {
  return site.running('root', service, 1, 30_000).then(([instance]) => {
    if (!instance) throw new Error(`no instance of ${service}`);
    return instance;
  });
}

function httpGet(port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const sent = request({ host: '127.0.0.1', port, agent: false }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (part: string) => {
        text += part;
      });
      response.on('end', () => resolve(text));
    });
    sent.on('error', reject);
    sent.end();
  });
}

async function applyFile(name: string, text: string): Promise<void> {
  await writeFile(join(site.directory, name), text);
  const run = await site.cli(
    '--context',
    'root',
    'apply',
    '-f',
    name,
    '--wait',
    '--timeout',
    '60s',
  );
  expect(run.exitCode, run.stderr).toBe(0);
}

test('a container has its environment, mounts, port, limits and health checks; lives through restarts of tendril; and is gone when deleted', async () => {
  await engine.makeBusyboxImage('tendril-test/web:1');
  await mkdir(join(site.directory, 'www'));
  await writeFile(join(site.directory, 'www', 'index.html'), 'from the mount\n');
  await applyFile(
    'web.yaml',
    `apiVersion: tendril/v1
kind: Service
metadata: {name: web}
spec:
  runtime: container
  image: tendril-test/web:1
  command: [sh, -c, 'echo "hello $WHO at $PORT"; exec httpd -f -v -p $PORT -h /www']
  env: {WHO: edge}
  ports: [{name: http, containerPort: 8080}]
  mounts: [{source: ${site.directory}/www, target: /www, readOnly: true}]
  resources: {cpu: 0.5, memory: 64Mi}
  stopGrace: 100ms
  disconnect: {lostAfter: 1h}
  health:
    startup: {tcp: {}, interval: 200ms}
    readiness: {command: [sh, -c, 'wget -q -O - http://127.0.0.1:$PORT/ | grep mount'], timeout: 30s}
    liveness: {http: {}, interval: 1s, timeout: 30s}
`,
  );
  const instance = await running('web');
  expect(instance.node).toBe('garching/e580');
  const port = instance.endpoints[0]?.port ?? 0;
  await site.until('it answers', async () => (await httpGet(port)) === 'from the mount\n', 10_000);

  const [id = ''] = await containers();
  const format =
    '{{.HostConfig.NanoCpus}} {{.HostConfig.Memory}} {{range .Mounts}}{{.Destination}} {{.RW}}{{end}}';
  expect(await engine.docker('inspect', '--format', format, id)).toBe(
    `500000000 ${64 * 2 ** 20} /www false`,
  );

  expect((await site.cli('--context', 'root', 'logs', 'web')).stdout).toContain(
    'hello edge at 8080\n',
  );

  for (const end of ['stop', 'kill'] as const) {
    await site.node('e580')[end]();
    expect(await httpGet(port)).toBe('from the mount\n');
    await site.node('e580').start();
    await site.until(
      'e580 is back',
      async () => (await site.api('garching').child('node', 'e580')).state === 'ready',
      10_000,
    );
  }
  expect(await containers()).toEqual([id]);
  expect((await running('web')).restarts).toBe(0);

  // Followed through root, cluster and node, until the instance is gone.
  const followed = site.cli('--context', 'root', 'logs', '-f', 'web');
  await engine.docker('kill', id);
  const restarted = await site.until(
    'it is restarted',
    async () => {
      const [found] = await site.api('root').instances('web');
      return found?.state === 'RUNNING' && found.restarts === 1 && found;
    },
    15_000,
  );
  expect([restarted.id, restarted.endpoints]).toEqual([instance.id, instance.endpoints]);
  await site.until(
    'it answers again',
    async () => (await httpGet(port)) === 'from the mount\n',
    10_000,
  );

  await site.remove('root', 'web');
  await site.until(
    'the container is gone',
    async () => (await containers('--all')).length === 0,
    10_000,
  );
  const { stdout, exitCode } = await followed;
  expect(exitCode).toBe(0);
  expect(stdout.match(/hello edge at 8080/g)).toHaveLength(2);
  const kept = await site.cli('--context', 'root', 'logs', instance.id, '--timestamps');
  expect(kept.stdout.match(/^[\d:.T-]{23}Z hello edge at 8080$/gm)).toHaveLength(2);
});

test('a container has its secrets in files that it cannot change', async () => {
  await engine.makeBusyboxImage('tendril-test/reader:1');
  await applyFile(
    'reader.yaml',
    `apiVersion: tendril/v1
kind: Secret
metadata: {name: keys}
spec: {data: {key.pem: "a key, "}}
---
apiVersion: tendril/v1
kind: Service
metadata: {name: reader}
spec:
  runtime: container
  image: tendril-test/reader:1
  command: [sh, -c, 'cat /etc/keys/key.pem; touch /etc/keys/key.pem 2> /dev/null || echo read-only; sleep 1000000']
  secrets: [{name: keys, folder: /etc/keys}]
  resources: {memory: 64Mi}
  stopGrace: 100ms
`,
  );
  const logs = async () => (await site.cli('--context', 'root', 'logs', 'reader')).stdout;
  await site.until('it has read the key', async () => (await logs()).includes('\n'), 10_000);
  expect(await logs()).toContain('a key, read-only\n');
  await site.remove('root', 'reader');
});

test('an image is found by its digest; the reason names a missing image', async () => {
  const id = await engine.makeBusyboxImage('tendril-test/digest:1');
  const spec = (image: string) =>
    `{runtime: container, image: "${image}", command: [sleep, "1000000"], resources: {memory: 16Mi}, stopGrace: 100ms}`;
  const manifest = (image: string) =>
    `apiVersion: tendril/v1\nkind: Service\nmetadata: {name: pinned}\nspec: ${spec(image)}\n`;
  await applyFile('pinned.yaml', manifest(id));
  await running('pinned');
  const [container = ''] = await containers();
  expect(await engine.docker('inspect', '--format', '{{.Image}}', container)).toBe(id);
  await site.remove('root', 'pinned');

  await writeFile(join(site.directory, 'nowhere.yaml'), manifest('127.0.0.1:1/no/such:image'));
  expect((await site.cli('--context', 'root', 'apply', '-f', 'nowhere.yaml')).exitCode).toBe(0);
  const failed = await site.until(
    'it fails',
    async () =>
      (await site.api('root').instances('pinned')).find(({ state }) => state === 'FAILED'),
    20_000,
  );
  expect(failed.reason).toContain('127.0.0.1:1/no/such:image');
  await site.remove('root', 'pinned');
});

/** Busybox has no client for Unix sockets, so this is the Perl of the machine. */
const OBJECT_WRITER = `
use IO::Socket::UNIX;
my $server = IO::Socket::UNIX->new($ENV{TENDRIL_SOCKET}) or die "$ENV{TENDRIL_SOCKET}: $!";
print $server "PUT /objects/state/a HTTP/1.0\\r\\nContent-Length: 3\\r\\n\\r\\none";
print scalar <$server>;
`;

test('a container writes an object over its socket', async () => {
  await engine.makeBusyboxImage('tendril-test/writer:1');
  const mounts = ['/usr', '/lib', '/lib64'].map((source) => ({
    source,
    target: source,
    readOnly: true,
  }));
  const spec = {
    runtime: 'container' as const,
    image: 'tendril-test/writer:1',
    command: ['/usr/bin/perl', '-e', OBJECT_WRITER],
    mounts,
    objects: [{ keys: 'state/*', write: true }],
  };
  await site.api('garching').runs.submit([{ id: 'writer', name: 'writer', spec }]);
  const { parts } = await site.api('garching').runs.get('writer', 20_000);
  expect(parts[0]?.output).toBe('HTTP/1.1 200 OK\r\n');
});

test('a container reaches a service by its name, which other containers cannot', async () => {
  const image = 'tendril-test/client:1';
  await engine.makeBusyboxImage(image);
  await applyFile(
    'client.yaml',
    `apiVersion: tendril/v1
kind: Service
metadata: {name: db}
spec:
  runtime: container
  image: ${image}
  command: [sh, -c, 'echo data > /index.html; exec httpd -f -p $PORT -h /']
  ports: [{name: http, reach: node}]
  stopGrace: 100ms
---
apiVersion: tendril/v1
kind: Service
metadata: {name: client}
spec:
  runtime: container
  image: ${image}
  command: [sh, -c, 'while sleep 0.2; do echo $DB_PORT $(wget -q -O - http://db:5432 http://$DB_ADDRESS); done']
  uses: [{service: db}]
  stopGrace: 100ms
`,
  );
  const logs = async () => (await site.cli('--context', 'root', 'logs', 'client')).stdout;
  const read = async () => /(\d+) data data$/m.exec(await logs());
  const [, port] = await site.until('it has read twice', read, 10_000);
  expect(await engine.docker('ps', '--format', '{{.Ports}}')).toMatch(/^127\.0\.0\.1:\d+->/m);
  const asOutsider = `wget -O - http://$(ip route | awk '/default/ {print $3}'):${port}`;
  await expect(engine.docker('run', '--rm', image, 'sh', '-c', asOutsider)).rejects.toThrow(
    'Connection refused',
  );
  for (const service of ['client', 'db']) await site.remove('root', service);
});

/** An exact copy of listing 3.1 of edgeIO. */
const LISTING_3_1 = `api_version: v0.1
job_name: image_detection
image: quay.io/codait/max-object-detector
image_runtime: docker
requirements:
    cpu: 2 # cores
    memory: 1000 # in MB
cluster_location: Garching
worker_node: e580
`;

test("edgeIO's listing 3.1 is taken as it is", async () => {
  const image = 'quay.io/codait/max-object-detector';
  await engine.makeBusyboxImage('tendril-test/detector:1');
  // The manifest has no command, so that of the image counts.
  const made = await engine.docker('create', 'tendril-test/detector:1', 'true');
  await engine.docker(
    'commit',
    '--change',
    'CMD ["sh", "-c", "trap exit TERM; sleep 1000000 & wait"]',
    made,
    image,
  );
  await engine.docker('rm', made);
  try {
    await applyFile('listing-3.1.yaml', LISTING_3_1);
    const instance = await running('image-detection');
    expect(instance.node).toBe('garching/e580');
    const [container = ''] = await containers();
    const format = '{{.Config.Image}} {{.HostConfig.NanoCpus}} {{.HostConfig.Memory}}';
    expect(await engine.docker('inspect', '--format', format, container)).toBe(
      `${image} 2000000000 1000000000`,
    );
    const listed = await site.cli(
      '--context',
      'root',
      'get',
      'services',
      '-l',
      'edgeio/job-name=image_detection',
    );
    expect(listed.stdout).toContain('image-detection');
    await site.remove('root', 'image-detection');
  } finally {
    await engine.docker('rmi', '--force', image);
  }
});

test('a Docker Compose file is taken as it is', async () => {
  await engine.makeBusyboxImage('tendril-test/composed:1');
  await writeFile(join(site.directory, '.env'), 'WHO=edge\n');
  await applyFile(
    'compose.yaml',
    `name: app
services:
  composed:
    image: tendril-test/composed:1
    entrypoint: [sh, -c, 'echo "$$1 $$(id -u):$$(id -g) $$(cat /run/secrets/token)"; exec sleep 1000000', sh]
    command: hello-\${WHO}
    user: "1000:1000"
    secrets: [token]
    stop_grace_period: 100ms
secrets: { token: { environment: WHO } }
`,
  );
  const logs = await site.cli('--context', 'root', 'logs', 'app-composed');
  expect(logs.stdout).toContain('hello-edge 1000:1000 edge\n');
  const [container = ''] = await containers();
  const format = '{{.HostConfig.NanoCpus}} {{.HostConfig.Memory}}';
  expect(await engine.docker('inspect', '--format', format, container)).toBe('0 0');
  expect((await site.cli('--context', 'root', 'delete', '-f', 'compose.yaml')).exitCode).toBe(0);
});

test('projects behave as they did under Docker Compose', async () => {
  const names = ['depends-completed', 'net-own-name', 'path-nested-folders'];
  const cases = loadCases().filter(({ name }) => names.includes(name));
  await importProbeImages(engine, ['probe:1']);
  const init = {
    observer: observeEngine(engine.socketPath),
    directory: join(site.directory, 'cases'),
  };
  const tool = tendrilTool(site, engine.dockerHost, cases);
  const results = await new CaseRunner(tool, init).run(cases);
  expect(names.map((name) => results.get(name))).toEqual(cases.map(expectedResultOf));
});

test('the services of a Docker Compose file find each other at two sites', async () => {
  await site.addOrchestrator('ulm', 'root', false);
  await site.addNode('ulm-1', 'ulm', ['--memory', '1000M']);
  await site.addNode('ulm-2', 'ulm', ['--memory', '1000M']);
  await engine.makeBusyboxImage('tendril-test/page:1');
  // Each needs more than half of a node, so they are on three nodes.
  await applyFile(
    'shop.yaml',
    `name: shop
x-tendril: { spread: true }
x-page: &page { image: "tendril-test/page:1", stop_grace_period: 100ms, mem_reservation: 600m }
services:
  order_api:
    <<: *page
    command: sh -c 'while :; do wget -q -O /index.html http://store:8000 && exec httpd -f -p 80 -h /; done'
    ports: [80]
  store:
    <<: *page
    command: sh -c 'echo books > /index.html; exec httpd -f -p 8000 -h /'
    expose: [8000]
  web:
    <<: *page
    depends_on: [order_api]
    command: sh -c 'until wget -q -O - http://order_api; do sleep 0.2; done; exec sleep 1000000'
`,
  );
  const instances = await Promise.all(['shop-order-api', 'shop-store', 'shop-web'].map(running));
  expect(instances.map(({ node }) => node).toSorted()).toEqual([
    'garching/e580',
    'ulm/ulm-1',
    'ulm/ulm-2',
  ]);
  const logs = async () => (await site.cli('--context', 'root', 'logs', 'shop-web')).stdout;
  await site.until('web has read it', async () => (await logs()).includes('books'), 30_000);
  expect((await site.cli('--context', 'root', 'delete', '-f', 'shop.yaml')).exitCode).toBe(0);
});
