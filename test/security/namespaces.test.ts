/** Two teams share twelve nodes at three sites without seeing each other (ADR 0017). */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { applyAt, expectHidden, shareNodes, Team } from '../rig/two-teams.ts';

/** Fifteen processes start, which takes minutes on a busy machine. */
const TIMEOUT_MS = 300_000;
/** Prints the object that its argument names. */
const READER = `
import http.client, os, socket, sys
connection = http.client.HTTPConnection('tendril')
connection.sock = socket.socket(socket.AF_UNIX)
connection.sock.connect(os.environ['TENDRIL_SOCKET'])
connection.request('GET', '/objects/' + sys.argv[1])
answer = connection.getresponse()
print(answer.read().decode())
sys.exit(answer.status != 200)
`;

const SITES = ['root', 'garching', 'milan'];

let site: Deployment;
let shop: Team;
let blog: Team;
beforeAll(async () => {
  site = await startDeployment({ nodes: 1, clusters: { garching: 1, milan: 1 } });
  // On a busy machine, twelve nodes that start at once can time out while they join.
  for (const number of [2, 3, 4])
    await Promise.all(SITES.map((name) => site.addNode(`${name}-${number}`, name)));
  [shop, blog] = await Promise.all([Team.create(site, 'shop'), Team.create(site, 'blog')]);
  await shareNodes([shop, blog], { db: 'garching-1', web: 'milan-1' });
}, TIMEOUT_MS);
afterAll(async () => {
  await Promise.all([shop?.api.close(), blog?.api.close()]);
  await site?.close();
}, TIMEOUT_MS);

test(
  'both teams run a service of the same name on each node, with their own data',
  async () => {
    const script =
      'echo "$PASSWORD" >> data/seen; echo $TENDRIL_NAMESPACE $(cat data/seen); exec sleep 1000000';
    for (const team of [shop, blog])
      await team.apply('Service', 'agent', {
        runtime: 'process',
        command: ['sh', '-c', script],
        replicas: 'per-node',
        secrets: [{ name: 'db' }],
        volumes: [{ name: 'data', path: 'data' }],
      });
    for (const team of [shop, blog]) {
      const line = `${team.namespace} of-${team.namespace}`;
      for (const orchestrator of SITES) {
        const onNodes = await site.until(
          `four agents of ${team.namespace} at ${orchestrator}`,
          async () => {
            const found = (await site.api(orchestrator).instances()).filter(
              ({ child, id, state }) =>
                id.startsWith(`${team.namespace}_agent`) &&
                state === 'RUNNING' &&
                child?.includes('-'),
            );
            return found.length === 4 && found;
          },
          60_000,
        );
        for (const { id } of onNodes)
          await site.until(
            `${id} prints its data`,
            async () => (await site.output(orchestrator, id)) === `${line}\n`,
            30_000,
          );
      }
    }
    await expectHidden(shop, blog);
    await expectHidden(blog, shop);
    const { stdout } = await shop.cli('get', 'services', '--no-headers');
    expect(stdout.match(/^\S+/gm)?.sort()).toEqual(['agent', 'db', 'web']);
    expect((await shop.cli('exec', 'db', '--', 'printenv', 'PASSWORD')).stdout).toBe('of-shop\n');
    expect((await shop.cli('exec', 'db.blog', '--', 'printenv', 'PASSWORD')).stdout).toBe('');
  },
  TIMEOUT_MS,
);

test(
  'namespaces/owner-shares: the end of sharing ends access, on the same node and from another site',
  async () => {
    await shop.applyDb('garching-1', ['blog']);
    await blog.applyClient('near', 'db.shop', 'garching-1');
    await blog.applyClient('far', 'db.shop', 'root-1');
    for (const client of ['near', 'far']) await blog.prints(client, 'of-shop');
    await shop.applyDb('garching-1');
    for (const client of ['near', 'far']) await blog.prints(client, 'refused');
    await shop.prints('web', 'of-shop');
  },
  TIMEOUT_MS,
);

test(
  "tasks use the objects of their team, and not those of a site's namespace of that name",
  async () => {
    await applyAt(site.api('milan'), 'Namespace', { name: 'shop' }, {});
    for (const text of ['root', 'milan']) {
      await writeFile(join(site.directory, 'prices'), `of ${text}`);
      await site.cli('--context', text, '-n', 'shop', 'object', 'set', 'prices', 'prices');
    }
    const read = async (team: Team, key: string) => {
      const spec = { runtime: 'python', script: READER, args: [key], objects: [{ keys: key }] };
      const effect = await team.apply('Task', 'read', { ...spec, select: 'node=milan-2' });
      return effect === 'created'
        ? (await team.cli('task', 'submit', 'read', '-f')).stdout
        : effect;
    };
    expect(await read(shop, 'prices')).toContain('of root');
    expect(await read(blog, 'shop:prices')).toContain('shared with blog');
    await shop.cli('object', 'share', 'prices', 'blog');
    expect(await read(blog, 'shop:prices')).toContain('of root');
    await shop.cli('object', 'share', 'prices');
    expect((await blog.cli('task', 'submit', 'read', '-f')).exitCode).not.toBe(0);
  },
  TIMEOUT_MS,
);

test(
  'one file creates a namespace with its services, and deletes both again',
  async () => {
    const spec = {
      runtime: 'process',
      command: ['sleep', '1000000'],
      update: { provenAfter: '1s' },
    };
    const file = [
      { kind: 'Namespace', metadata: { name: 'wiki' } },
      { kind: 'Service', metadata: { name: 'db' }, spec },
      { kind: 'Service', metadata: { name: 'web' }, spec: { ...spec, uses: [{ service: 'db' }] } },
    ]
      .map((manifest) => JSON.stringify({ apiVersion: 'tendril/v1', ...manifest }))
      .join('\n---\n');
    const run = (...words: string[]) =>
      site.cliWithInput(file, '--context', 'root', '-n', 'wiki', ...words, '-f', '-');
    const applied = await run('apply', '--wait');
    expect(applied.stdout).toContain('service/web.wiki is running');
    expect(applied.stderr).not.toContain('does not exist');
    expect((await run('delete')).stdout).toMatch(/namespace\/wiki deleted\n$/);
  },
  TIMEOUT_MS,
);
