/** What the command and its route check before a rehearsal. test/sim/plans covers the rest. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ADMIN } from '../../../api/testing/memory-backend.ts';
import { CliRig } from '../../../cli/testing/cli-rig.ts';
import { TOKEN_PERMISSIONS } from '../../../core/access/permissions.ts';

let rig: CliRig;
beforeEach(async () => {
  rig = await CliRig.open();
});
afterEach(() => rig.close());

async function run(words: string, name: string, contents: object) {
  await writeFile(join(rig.directory, name), JSON.stringify(contents));
  return rig.run(`${words} -f ${name}`);
}

test('a renamed volume fails the plan, unless it is confirmed', async () => {
  const withVolume = (words: string, volume: string) => {
    const services = { db: { image: 'postgres:16', volumes: [`${volume}:/data`] } };
    return run(words, 'compose.yaml', { name: 'shop', services, volumes: { [volume]: {} } });
  };
  await withVolume('apply', 'data');
  const preview = rig.backend.previewChange.bind(rig.backend);
  const harms = [{ field: 'data:shop/data@ulm', message: 'The data stays in shop/data.' }];
  rig.backend.previewChange = async (query) => ({ ...(await preview(query)), harms });
  const { code, stderr, stdout } = await withVolume('plan -o json', 'pgdata');
  expect([code, stderr]).toEqual([1, '']);
  expect(JSON.parse(stdout).failures).toEqual([
    {
      name: 'shop',
      outcome: 'refused',
      reason: expect.stringContaining('stays in shop/data'),
    },
  ]);
  expect((await withVolume('plan --yes', 'pgdata')).code).toBe(0);
});

const manifestOf = (kind: string, spec: object) => ({
  apiVersion: 'tendril/v1',
  kind,
  metadata: { name: 'shop' },
  spec,
});
const SECRET = manifestOf('Secret', { data: { KEY: 'guess' } });
const SERVICE = manifestOf('Service', { runtime: 'process', command: ['serve'] });

test.each([SECRET, manifestOf('Application', { resources: [SECRET, SERVICE] })])(
  'a user who may not read secrets cannot plan one as $kind',
  async (manifest) => {
    expect(await run('plan', 'a.yaml', manifest)).toMatchObject({ code: 0 });
    const permissions = TOKEN_PERMISSIONS.admin.filter((one) => one !== 'secrets.read');
    rig.backend.principals.set(ADMIN, {
      name: 'ada',
      grants: [{ permissions, namespaces: null, level: 0 }],
    });
    expect((await run('plan', 'a.yaml', manifest)).stderr).toContain('secrets.read');
  },
);
