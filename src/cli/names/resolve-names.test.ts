/** Feeds the names that commands print back in, in the tree root > eu > munich. */
import { Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type ApiRig, connectCluster, connection, startApi } from '../../api/testing/api-rig.ts';
import { fullId, fullName } from '../../core/base/namespaces.ts';
import { parentKey } from '../../core/base/parent-key.ts';
import { CliRig } from '../testing/cli-rig.ts';
import { StagedNode } from '../testing/staged-node.ts';
import { childView, instanceView, NOW_MS, serviceView } from '../testing/views.ts';

describe.each(['default', 'team'])('in the namespace %s', (namespace) => {
  const [service, id] = [fullName('shop-db', namespace), fullId('shop-db-1', namespace)];
  const owner = fullName('shop', namespace);
  let rig: CliRig;
  let eu: ApiRig;
  let munich: ApiRig;
  beforeEach(async () => {
    [rig, eu, munich] = await Promise.all([CliRig.open(), startApi(), startApi()]);
    rig.backend.stageChild(childView({ name: 'eu', kind: 'cluster' }));
    rig.backend.dialling.set('eu', () => {
      const [near, far] = connection();
      eu.api.serveConnection(far, { trustedAs: 'parent' });
      return Promise.resolve(near);
    });
    connectCluster(eu, 'munich', munich);
    rig.backend.putService(serviceView({ name: service, application: owner }));
    rig.backend.stageInstance(instanceView({ id, service, child: 'eu', node: 'eu/munich/box' }));
    eu.backend.putInstance(`${id}.2`, parentKey(service), id, {
      child: 'munich',
      node: 'munich/box',
    });
    munich.backend.putInstance(`${id}.2.3`, parentKey(service, 2), `${id}.2`, {
      child: 'box',
      node: 'box',
    });
    new StagedNode(munich.backend, 'box').running.set(`${id}.2.3`, [[1, 'sold']]);
    for (const [at, { backend }] of [rig, eu, munich].entries())
      backend.logs.set([id, 2, 3].slice(0, at + 1).join('.'), () => Readable.from(['sold\n']));
  });
  afterEach(() => Promise.all([rig.close(), eu.close(), munich.close()]));

  async function run(words: string): Promise<string> {
    const { code, stderr, stdout } = await rig.run(`${words} -n ${namespace}`);
    expect(code, `${words}: ${stderr}`).toBe(0);
    return stdout;
  }
  const listNames = async (words: string) =>
    (await run(`get ${words} --no-headers`)).match(/^\S+/gm) ?? [];
  const keepVolume = (name: string) =>
    munich.backend.keptVolumes.push({
      name,
      child: 'box',
      instance: `${id}.2.3`,
      createdAtMs: NOW_MS,
    });

  test('every level accepts the name that any level prints for an instance', async () => {
    const sites = ['', '--site eu', '--site eu/munich'];
    const names: string[] = (await run('logs shop-db')).match(/^\S+/gm) ?? [];
    for (const site of sites) names.push(...(await listNames(`instances ${site}`)));
    expect(names).toEqual(['eu/munich/shop-db-1', 'shop-db-1', 'shop-db-1.2', 'shop-db-1.2.3']);
    for (const site of sites)
      for (const name of names) {
        expect(await run(`logs ${name} ${site}`)).toBe('sold\n');
        expect(await run(`describe instance ${name} ${site}`)).toMatch(/^Name: +shop-db-1/);
        expect(await listNames(`instance ${name} ${site}`)).toHaveLength(1);
      }
  });

  test('describe needs no kind for an instance', async () => {
    expect(await run('describe shop-db-1')).toBe(await run('describe instance shop-db-1'));
  });

  test('a name that stands for several instances at a site is refused', async () => {
    munich.backend.putInstance(`${id}.2.4`, parentKey(service, 2), `${id}.2`);
    expect(await rig.run(`logs shop-db-1 --site eu/munich -n ${namespace}`)).toMatchObject({
      code: 4,
      stderr: expect.stringMatching(/shop-db-1\.2\.3.* shop-db-1\.2\.4/),
    });
  });

  test.each(['shop-db', 'shop/db', `shop-db.${namespace}`])('%s is a service', async (name) => {
    expect(await listNames(`service ${name}`)).toEqual(['shop-db']);
    expect(await listNames(`instances --service ${name}`)).toEqual(['shop-db-1']);
    expect(await run(`describe service ${name}`)).toMatch(/^Name: +shop-db/);
  });

  test('a volume shows its level only beside a nearer one, and each name selects its row', async () => {
    keepVolume(`${owner}.2/data`);
    expect(await run('get volumes --site eu/munich')).toMatch(/^shop.data +box +shop-db-1.2.3 /m);
    keepVolume(`${owner}/data`);
    const names = await listNames('volumes --site eu/munich');
    expect(names).toEqual(['shop.2/data', 'shop/data']);
    for (const name of names)
      expect(await listNames(`volume ${name} --site eu/munich`)).toEqual([name]);
  });

  test('a site offers a restore by the name that the application has at the root', async () => {
    const undo = [{ node: 'box', snapshot: { id: '3f9a01c2', createdAtMs: NOW_MS } }];
    const data = { name: `${owner}.2/data`, child: 'box', instance: null, createdAtMs: NOW_MS };
    munich.backend.keptVolumes.push({ ...data, beforeUpdate: { application: owner, undo } });
    munich.backend.addService(
      serviceView({ name: service, application: owner, owner: 'parent', level: 2 }),
    );
    expect(await run('describe service shop-db --site eu/munich')).toContain(
      `tendril --site eu/munich volume restore ${owner} 3f9a01c2 --on box`,
    );
  });

  test("a site accepts the root's name for a volume, unless it has its own", async () => {
    for (const name of [`${owner}.2/data`, `${owner}/data`]) keepVolume(name);
    for (const left of [[`${owner}.2/data`], []]) {
      expect(await listNames('volume shop/data --site eu/munich')).toHaveLength(1);
      await run('delete volume shop/data --site eu/munich');
      expect(munich.backend.keptVolumes.map(({ name }) => name)).toEqual(left);
    }
  });
});
