/**
 * What a service can do to its node when tendril runs as root and is an orchestrator as well.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ServiceManifest, serviceSchema } from '../../src/core/model/spec/service.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { freePort } from '../rig/free-port.ts';
import { PROGRAM } from '../rig/tendril-process.ts';

let deployment: Deployment;
beforeAll(async () => {
  deployment = await startDeployment({
    rootWorks: true,
    env: { TENDRIL_TEST_SECRET: 'in the environment' },
  });
});
afterAll(() => deployment?.close());

async function apply(name: string, spec: ServiceManifest['spec']): Promise<void> {
  const manifest = serviceSchema.parse({
    apiVersion: 'tendril/v1',
    kind: 'Service',
    metadata: { name },
    spec,
  });
  await deployment.api('root').apply([manifest], { dryRun: false });
}

/** What it has printed, once `last` is a line of it. */
async function outputOf(service: string, last: string): Promise<readonly string[]> {
  const [instance] = await deployment.running('root', service, 1);
  return deployment.until(
    `${service} has printed "${last}"`,
    async () => {
      const { stdout } = await deployment.cli('--context', 'root', 'logs', instance?.id ?? '');
      const lines = stdout.trimEnd().split('\n');
      return lines.includes(last) && lines;
    },
    10_000,
  );
}

async function freeLowPort(): Promise<number> {
  for (let port = 1023; port > 600; port -= 1) {
    const server = createServer();
    const isFree = await new Promise<boolean>((resolve) => {
      server.once('error', () => resolve(false)).listen(port, '127.0.0.1', () => resolve(true));
    });
    await new Promise((resolve) => server.close(resolve));
    if (isFree) return port;
  }
  throw new Error('no free port below 1024');
}

test('a Python service reads neither the admin token nor anything of tendril or of other services', async () => {
  await deployment.apply('root', 'other', { env: { SECRET: 'of another service' } });
  await deployment.running('root', 'other', 1);
  const [other] = deployment.instanceProcesses();
  const { directory, pid } = deployment.root;
  const token = 'documents/admin-token';
  const paths = [
    `../../../${token}`,
    join(directory, token),
    `/proc/${pid}/cwd/${directory}/${token}`,
    `/proc/${pid}/root/${directory}/${token}`,
    `/proc/${pid}/environ`,
    `/proc/${pid}/mem`,
    `/proc/${other?.pid}/environ`,
    `/proc/${other?.pid}/root/etc/hostname`,
    join(directory, 'process', other?.instance ?? '', 'instance.json'),
    join(deployment.directory, 'config.yaml'),
  ];
  const script = `
import os, time
for path in ${JSON.stringify(paths)}:
    try:
        open(path, 'rb').read(1)
        print('could read', path)
    except OSError as error:
        print(type(error).__name__)
for number in os.listdir('/proc/self/fd'):
    try:
        path = os.readlink('/proc/self/fd/' + number)
    except OSError:
        continue
    if path.startswith('${directory}') and not path.endswith('/output.log'):
        print('has open', path)
for folder in ['/run/tendril/instances', '${directory}']:
    try:
        print('could list', os.listdir(folder))
    except OSError as error:
        print(type(error).__name__)
print('over')
time.sleep(1000)
`;
  await apply('spy', { runtime: 'python', script });
  const lines = await outputOf('spy', 'over');
  expect(lines.filter((line) => !/^(PermissionError|FileNotFoundError|over)$/.test(line))).toEqual(
    [],
  );
  expect(lines).toHaveLength(paths.length + 3);
  await deployment.remove('root', 'spy');
  await deployment.remove('root', 'other');
});

test('a service binds the ports that it declares, also below 1024', async () => {
  const ports = [await freePort(), await freeLowPort()];
  const script = `
import os, threading
from http.server import HTTPServer, SimpleHTTPRequestHandler
for name in ['PORT_HIGH', 'PORT_LOW']:
    server = HTTPServer(('127.0.0.1', int(os.environ[name])), SimpleHTTPRequestHandler)
    threading.Thread(target=server.serve_forever).start()
`;
  const declared = ['high', 'low'].map((name, index) => ({ name, hostPort: ports[index] ?? 0 }));
  await apply('web', { runtime: 'python', script, ports: declared });
  await deployment.running('root', 'web', 1);
  for (const port of ports)
    await deployment.until(
      `port ${port} answers`,
      () =>
        fetch(`http://127.0.0.1:${port}/`).then(
          ({ ok }) => ok,
          () => false,
        ),
      10_000,
    );
  await deployment.remove('root', 'web');
});

test('a service runs as the user whom it names', async () => {
  await deployment.apply('root', 'named', {
    user: 'daemon',
    command: ['sh', '-c', 'id -un; exec sleep 1000000'],
  });
  expect(await outputOf('named', 'daemon')).toEqual(['daemon']);
  await deployment.remove('root', 'named');
});

test('a tendril that cannot keep services out of its files says so, in doctor and when it starts', async () => {
  const asInContainers = ['--bounding-set=-sys_admin', process.execPath, PROGRAM];
  const said =
    'tendril runs without the capability CAP_SYS_ADMIN: services outside containers can read everything that tendril can';
  const { stdout } = await promisify(execFile)(
    'setpriv',
    [...asInContainers, 'doctor', '--local'],
    { env: deployment.env },
  );
  expect(stdout).toMatch(new RegExp(`warn +isolation +${said}`));
  const up = [
    'up',
    '--data-dir',
    join(deployment.directory, 'contained'),
    '--listen',
    '127.0.0.1:0',
    '--log-format',
    'json',
  ];
  const node = spawn('setpriv', [...asInContainers, ...up], {
    env: deployment.env,
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let log = '';
  node.stderr.setEncoding('utf8').on('data', (text: string) => {
    log += text;
  });
  try {
    await deployment.until('it is up', () => log.includes('"msg":"up"'), 20_000);
    expect(log).toContain(`"msg":"${said}`);
  } finally {
    const ended = once(node, 'exit');
    node.kill('SIGTERM');
    await ended;
  }
});

test('a service without isolation is refused, with what to do, until its node allows it', async () => {
  await deployment.apply('root', 'bare', {
    isolation: 'none',
    command: ['sh', '-c', 'id -u; exec sleep 1000000'],
  });
  const refused = await deployment.until(
    'it is refused',
    async () =>
      (await deployment.api('root').instances('bare')).find(({ reason }) =>
        reason?.includes('isolation'),
      ),
    10_000,
  );
  expect(refused.reason).toContain('tendril up --isolation optional');
  await deployment.root.stop();
  await deployment.root.start(['--isolation', 'optional']);
  expect(await outputOf('bare', '0')).toEqual(['0']);
  await deployment.remove('root', 'bare');
});
