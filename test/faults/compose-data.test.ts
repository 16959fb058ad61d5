/** Compose files with Debian's Postgres, on two nodes of a site that share one Docker Engine. */
import { chmod, chown, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { loadImage } from '../rig/debian-image.ts';
import { type CliRun, type Deployment, startDeployment } from '../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../rig/docker.ts';
import { buildPostgresImage, POSTGRES_DATA } from '../rig/postgres-image.ts';

const BOUND_MS = 90_000;
/** A project with the same services as an earlier one could be that one under a new name. */
const CREATE = 'apply --yes';
let engine: DockerRig;
let site: Deployment;
let image: string;

beforeAll(async () => {
  engine = await startDockerRig({ own: true });
  image = await loadImage(engine, await buildPostgresImage());
  site = await startDeployment({ clusters: { shop: 2 }, env: { DOCKER_HOST: engine.dockerHost } });
});

afterAll(async () => {
  await site?.close();
  await engine?.stop();
});

/** Writes the Compose file of a project with one Postgres, and runs `tendril VERB -f` on it. */
async function compose(verb: string, project: string, name: string, more = {}): Promise<CliRun> {
  const environment = { POSTGRES_HOST_AUTH_METHOD: 'trust' };
  const services = { [name]: { image, environment, restart: 'always', ...more } };
  await mkdir(join(site.directory, project, 'pgdata'), { recursive: true });
  const data = join(site.directory, `${project}-data`);
  await writeFile(join(site.directory, project, '.env'), `DATA=${data}`);
  const file = join(project, 'compose.yaml');
  await writeFile(join(site.directory, file), JSON.stringify({ services, volumes: { data: {} } }));
  return await site.cli('--context', 'root', ...verb.split(' '), '-f', file, '-p', project);
}

async function containersOf(service: string): Promise<string[]> {
  const ids = await engine.docker('ps', '-q', '--filter', `label=tendril.service=${service}`);
  return ids.split('\n').filter(Boolean);
}

const psql = (container: string, sql: string) =>
  engine.docker('exec', container, 'psql', '-U', 'postgres', '-qAtc', sql);

function query(service: string, sql: string): Promise<string> {
  const ask = async () => psql((await containersOf(service))[0] ?? '', sql);
  return site.until(`${service} answers`, ask, BOUND_MS);
}

test.each([
  ['a host folder', 'host', { volumes: [`\${DATA}:${POSTGRES_DATA}`] }],
  ['a folder of the project', 'folder', { volumes: [`./pgdata:${POSTGRES_DATA}`] }],
  ['the VOLUME of its image', 'image', {}],
  ['a volume, as its own user', 'named', { user: 'postgres', volumes: [`data:${POSTGRES_DATA}`] }],
])('an update loses no committed row of a Postgres with %s', async (_, project, fields) => {
  const name = `${project}-db`;
  expect(await compose(CREATE, project, 'db', fields)).toMatchObject({ exitCode: 0 });
  await query(name, 'create table sales (id int); select 1');
  const [before] = await site.running('root', name, 1, BOUND_MS);
  const [first] = await containersOf(name);

  const committed: number[] = [];
  let next = 0;
  let mostServers = 0;
  /** Inserts a row into each server that runs. Returns whether only a new server is left. */
  const sell = async () => {
    const servers = await containersOf(name);
    mostServers = Math.max(mostServers, servers.length);
    const count = committed.length;
    for (const server of servers) {
      const sql = `insert into sales values (${++next}) returning id`;
      const id = await psql(server, sql).catch(() => null);
      if (id !== null) committed.push(Number(id));
    }
    return committed.length > count && !servers.includes(first ?? '');
  };
  await sell();
  const update = compose('apply', project, 'db', {
    ...fields,
    command: 'postgres -c work_mem=2MB',
  });
  await site.until('the new server takes rows', sell, BOUND_MS);
  expect(await update).toMatchObject({ exitCode: 0 });

  const rows = (await query(name, 'select id from sales')).split('\n').map(Number);
  expect(committed.length).toBeGreaterThan(1);
  expect(rows).toEqual(expect.arrayContaining(committed));
  expect(mostServers).toBe(1);
  expect(await site.running('root', name, 1, BOUND_MS)).toMatchObject([{ node: before?.node }]);
});

test('the VOLUME of an image survives a power cut, and the restart after it', async () => {
  expect(await compose(CREATE, 'till', 'db')).toMatchObject({ exitCode: 0 });
  await query('till-db', 'create table sales as select 42 as id; select 1');
  const [instance] = await site.running('root', 'till-db', 1, BOUND_MS);
  const node = site.node(instance?.node.split('/').at(-1) ?? '');
  await node.kill();
  await engine.docker('kill', ...(await containersOf('till-db')));
  await node.start();
  expect(await query('till-db', 'select id from sales')).toBe('42');
  const [old = ''] = await containersOf('till-db');
  expect(await site.cli('--context', 'root', 'restart', 'till-db')).toMatchObject({ exitCode: 0 });
  await site.until(
    'it stops',
    async () => !(await containersOf('till-db')).includes(old),
    BOUND_MS,
  );
  expect(await query('till-db', 'select id from sales')).toBe('42');
});

test("a service never inherits the VOLUME of another project's service of the same name", async () => {
  const placement = { node: 'shop-1' };
  const apply = (project: string) => compose(CREATE, project, 'db', { 'x-tendril': { placement } });
  const findSales = "select count(*) from pg_tables where tablename = 'sales'";
  expect(await apply('first')).toMatchObject({ exitCode: 0 });
  await query('first-db', 'create table sales (id int); select 1');
  // A new instance takes over only a folder that has been released.
  expect(await compose('delete', 'first', 'db')).toMatchObject({ exitCode: 0 });
  expect(await apply('second')).toMatchObject({ exitCode: 0 });
  const advice = 'tendril volume accept-loss first-db/image-volumes';
  const waits = async () =>
    (await site.api('root').instances('second-db')).some(({ reason }) => reason.includes(advice));
  await site.until('the new service waits for a decision', waits, BOUND_MS);
  const decision = await site.cli('--context', 'root', ...advice.split(' ').slice(1));
  expect(decision).toMatchObject({ exitCode: 0 });
  expect(await query('second-db', findSales)).toBe('0');
  expect(await apply('first')).toMatchObject({ exitCode: 0 });
  expect(await query('first-db', findSales)).toBe('1');
});

test('a project can take over an existing Postgres folder, with its owners and modes', async () => {
  const folder = join(site.directory, 'moved', 'pgdata');
  const mount = ['-v', `${folder}:${POSTGRES_DATA}`, '-e', 'POSTGRES_HOST_AUTH_METHOD=trust'];
  const old = await engine.docker('run', '-d', ...mount, image);
  await site.until('Postgres answers', () => psql(old, 'select 1'), BOUND_MS);
  await psql(old, 'create table sales as select 7 as id');
  await engine.docker('stop', old);
  await chmod(join(folder, 'base'), 0o3750);
  await chmod(join(folder, 'PG_VERSION'), 0o6700);
  const fields = { user: 'postgres', volumes: [`./pgdata:${POSTGRES_DATA}`] };
  const { exitCode, stderr } = await compose('apply --yes', 'moved', 'db', fields);
  expect(exitCode, stderr).toBe(0);
  expect(await query('moved-db', 'select id from sales')).toBe('7');
  const [server = ''] = await containersOf('moved-db');
  const paths = ['base', 'PG_VERSION'].map((name) => `${POSTGRES_DATA}/${name}`);
  const access = await engine.docker('exec', server, 'stat', '-c', '%a %u', ...paths);
  expect(access.split('\n')).toEqual(['750 999', '700 999']);
});

test('an empty folder of the project passes its owner on to the volume', async () => {
  const folder = join(site.directory, 'owned', 'pgdata');
  await mkdir(folder, { recursive: true });
  await chown(folder, 999, 999);
  const fields = { user: 'postgres', volumes: [`./pgdata:${POSTGRES_DATA}`] };
  expect(await compose('apply', 'owned', 'pg', fields)).toMatchObject({ exitCode: 0, stderr: '' });
  expect(await query('owned-pg', 'select 1')).toBe('1');
});

test('the file of another project neither replaces nor deletes a service', async () => {
  // Both services are called shop-main-db.
  expect(await compose('apply', 'shop', 'main-db')).toMatchObject({ exitCode: 0 });
  const refusals = {
    apply: 'service shop-main-db belongs to application shop, not to application shop-main',
    delete: 'application shop-main',
  };
  for (const [verb, refusal] of Object.entries(refusals)) {
    const { exitCode, stderr } = await compose(verb, 'shop-main', 'db', { command: 'sleep 1000' });
    expect(stderr).toContain(refusal);
    expect(exitCode).not.toBe(0);
  }
  expect(await query('shop-main-db', 'select 1')).toBe('1');
  // The root learns of an image's VOLUME from the node's report.
  const listVolumes = () => site.cli('--context', 'root', 'get', 'volumes');
  await site.until(
    'the volume is recorded',
    async () => (await listVolumes()).stdout.includes('shop-main-db/image-volumes'),
    BOUND_MS,
  );
  expect(await compose('delete', 'shop', 'main-db')).toMatchObject({ exitCode: 0 });
  const { stderr } = await compose('apply', 'shop-main', 'db');
  expect(stderr).toContain('volume shop-main-db/image-volumes has data of application shop');
});
