import { expect, onTestFinished, test } from 'vitest';
import { call, startApi } from '../../../api/testing/api-rig.ts';

test('runs are listed by id or by age, and for one task', async () => {
  const rig = await startApi();
  onTestFinished(() => rig.close());
  const spec = { runtime: 'process', command: ['true'] };
  const runs = [
    { id: 'b', name: 'backup', spec },
    { id: 'c', name: 'report', spec },
    { id: 'a', name: 'backup', spec },
  ];
  await call(rig, '/v1/runs', { method: 'POST', body: { runs } });
  const ids = async (query: string) =>
    (await call(rig, `/v1/runs?${query}`)).json.items.map(({ id }: { id: string }) => id);
  expect(await ids('after=a')).toEqual(['b', 'c']);
  // At a site, a page can end with a run of the parent.
  expect(await ids('after=a.0.1')).toEqual(['b', 'c']);
  expect((await call(rig, '/v1/runs/a.0.1')).status).toBe(404);
  expect(await ids('newest=true&limit=2')).toEqual(['a', 'c']);
  expect(await ids('task=backup')).toEqual(['a', 'b']);
});
