import { afterEach, beforeEach, expect, it } from 'vitest';
import { ok } from '../../core/base/result.ts';
import { CodedError } from '../../core/model/errors.ts';
import { CliRig } from '../testing/cli-rig.ts';
import { childView, NOW_MS, serviceView, tokenView } from '../testing/views.ts';

let rig: CliRig;
beforeEach(async () => {
  rig = await CliRig.open();
});
afterEach(() => rig.close());

it('asks before a volume is erased, and a script needs --yes for several places', async () => {
  const volume = { name: 'db/data', instance: null, createdAtMs: NOW_MS };
  rig.backend.keptVolumes.push({ ...volume, child: 'graz' });
  const declined = await rig.run('delete volume db/data', { terminal: true, stdin: 'n\n' });
  expect(declined.stderr).toContain('Nothing was changed.');
  rig.backend.keptVolumes.push({ ...volume, child: 'ulm' });
  expect((await rig.run('delete volume db/data')).stderr).toMatch(/erases db.data on graz.* ulm/);
  expect(rig.backend.keptVolumes).toHaveLength(2);
  expect((await rig.run('delete volume db/data --yes')).code).toBe(0);
});

it.each([
  [2, { code: 0, stdout: 'volume/db/data deleted\n' }],
  [Infinity, { code: 5, stderr: expect.stringContaining('finishes by itself') }],
])('waits for the outcome of a deletion whose call fails %d times', async (failures, result) => {
  const { backend } = rig;
  backend.keptVolumes.push({ name: 'db/data', instance: null, createdAtMs: NOW_MS, child: 'ulm' });
  const remove = backend.deleteVolume.bind(backend);
  let calls = 0;
  backend.deleteVolume = async (owner, name) => {
    if (calls++ < failures) throw new CodedError('unreachable', 'ulm did not respond in time');
    return remove(owner, name);
  };
  expect(await rig.run('delete volume db/data')).toMatchObject(result);
});

it.each([
  ['delete service web', 'This stops web at every site.'],
  ['delete application shop', 'This stops web at every site.'],
  ['stop service web', 'This stops web at every site.'],
  ['volume accept-loss db/data', 'without the data of db/data'],
  ['site replace ulm', 'ulm is offline, but its box may still be working.'],
])('asks in a terminal before %s', async (command, fact) => {
  const spec = { ...serviceView().spec, replicas: 'per-site' as const };
  rig.backend.putService(serviceView({ application: 'shop', spec }));
  rig.backend.stageChild(childView({ name: 'ulm', kind: 'cluster', state: 'silent' }));
  const { length } = rig.backend.submitted;
  expect((await rig.run(command, { terminal: true, stdin: 'n\n' })).stderr).toContain(fact);
  expect(rig.backend.submitted).toHaveLength(length);
});

it('asks a person, but not a script, before other tokens end with a revoked one', async () => {
  const { id } = JSON.parse((await rig.run('token create --role admin -o json')).stdout);
  const revocation = { ended: [tokenView({ id: 'child' })], kept: [], members: [] };
  rig.backend.previewRevocation = () => ok({ effect: 'deleted', name: id, revocation });
  const declined = await rig.run(`token revoke ${id}`, { terminal: true, stdin: 'n\n' });
  expect(declined.stderr).toMatch(/token\/child .* ends too/);
  expect(rig.backend.submitted).toHaveLength(1);
  expect((await rig.run(`token revoke ${id}`)).stdout).toBe(`token/${id} revoked\n`);
});

it('--on deletes the volume of one site, and nothing but volumes', async () => {
  const volume = { name: 'db/data', instance: null, createdAtMs: NOW_MS };
  rig.backend.keptVolumes.push({ ...volume, child: 'graz' }, { ...volume, child: 'ulm' });
  expect((await rig.run('delete volume db/data --on ulm')).code).toBe(0);
  expect(rig.backend.keptVolumes).toMatchObject([{ child: 'graz' }]);
  expect((await rig.run('delete service db --on ulm')).stderr).toContain('only for volumes');
});
