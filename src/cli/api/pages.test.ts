import { expect, it } from 'vitest';
import { startApi } from '../../api/testing/api-rig.ts';
import { ADMIN } from '../../api/testing/memory-backend.ts';
import { joinPages, readPages, sortByName } from './pages.ts';

it('reads all pages of a long list', async () => {
  const rig = await startApi();
  for (let at = 0; at < 1_001; at += 1) rig.backend.putInstance(`web-${at}`, 'web');
  const headers = { authorization: `Bearer ${ADMIN}` };
  const get = async (url: string) =>
    (await rig.api.inject({ url, headers })).json<{ items: { id: string }[]; next?: string }>();
  const pages = await readPages('/v1/instances?service=web', get);
  expect(pages.map(({ items }) => items.length)).toEqual([500, 500, 1]);
  expect(joinPages(pages).map(({ id }) => id)).toEqual(rig.backend.instances().map(({ id }) => id));
  await rig.close();
});

it('ends at a cursor that stays', async () => {
  const paths: string[] = [];
  await readPages('/v1/nodes', async (path) => {
    paths.push(path);
    return { next: 'n1' };
  });
  expect(paths).toEqual(['/v1/nodes?limit=500', '/v1/nodes?limit=500&after=n1']);
});

it('sorts the numbers in names by their value', () => {
  const names = ['', 'eu', 'eu-2', 'eu/s2/n9', 'eu/s2/n10', 'eu/s10', 'eu2', 'eua'];
  expect(sortByName(names.toReversed(), (name) => name)).toEqual(names);
});
