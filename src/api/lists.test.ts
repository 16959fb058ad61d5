import { afterEach, beforeEach, expect, it } from 'vitest';
import { limits } from '../core/base/limits/limits.ts';
import { VirtualClock } from '../sim/memory/clock.ts';
import { pageOf } from './lists.ts';
import { type ApiRig, begin, call, connectCluster, response, startApi } from './testing/api-rig.ts';

/** Each look at this clock takes a tenth of a millisecond. */
class BusyClock extends VirtualClock {
  looks = 0;

  override elapsedMs(): number {
    return ++this.looks / 10;
  }
}

let clock: BusyClock;
let rig: ApiRig;
beforeEach(async () => {
  clock = new BusyClock();
  rig = await startApi({ clock });
});
afterEach(() => rig.close());

async function pageAt(path: string): Promise<[string[], string | undefined]> {
  const { items, next } = (await call(rig, path)).json;
  return [items.map((item: { id?: string; name: string }) => item.id ?? item.name), next];
}

it('lists each item once while others come and go between the pages (paging/stable-cursor)', () => {
  const kept = Array.from({ length: 100 }, (_, at) => `n${(at * 37) % 100}`);
  const found: string[] = [];
  for (let after: string | undefined = ''; after !== undefined;) {
    const names: string[] = [`a${found.length}`, ...kept, `n5-${found.length}`];
    const listing = { names, includes: () => true, viewOf: String };
    const page: ReturnType<typeof pageOf> = pageOf(listing, { after, limit: 7 });
    expect(page.names.length).toBeLessThanOrEqual(7);
    found.push(...page.names);
    after = page.next;
  }
  expect(found.filter((name) => kept.includes(name)).sort()).toEqual(kept.toSorted());
});

it('filters before the limit, and names only an included item as the cursor (paging/filter-before-limit)', async () => {
  for (const id of ['api-1', 'shop_db-2', 'shop_db-3', 'shop_db-4', 'web-5', 'web-6'])
    rig.backend.putInstance(id, id.startsWith('shop') ? 'db.shop' : id.slice(0, 3));
  const path = '/v1/instances?limit=2';
  expect(await pageAt(`${path}&service=web`)).toEqual([['web-5', 'web-6'], undefined]);
  const inShop = `${path}&namespace=shop`;
  expect(await pageAt(inShop)).toEqual([['shop_db-2', 'shop_db-3'], 'shop_db-3']);
  expect(await pageAt(`${inShop}&after=shop_db-3`)).toEqual([['shop_db-4'], undefined]);
  expect((await pageAt('/v1/instances'))[0]).toHaveLength(6);
});

it.each(['0', '-1', 'all', String(limits.pageItems + 1)])('refuses the limit %s', async (limit) => {
  expect((await call(rig, `/v1/services?limit=${limit}`)).json.error.code).toBe('invalid_request');
});

it('asks only the clusters of a page for their nodes', async () => {
  const below = await startApi();
  for (const name of ['n1', 'n2']) below.backend.putChild(name, 'node');
  rig.backend.putChild('a', 'node');
  connectCluster(rig, 'b', below);
  rig.backend.putChild('c', 'node');
  const path = '/v1/nodes?recursive=true&limit=1';
  expect(await pageAt(path)).toEqual([['a'], 'a']);
  expect(await pageAt(`${path}&after=a`)).toEqual([['b/n1', 'b/n2'], 'b']);
  expect(await pageAt(`${path}&after=b`)).toEqual([['c'], undefined]);
  await below.close();
});

it('lets other events in while ten clients list and watch everything (paging/one-part-per-turn)', async () => {
  const count = 500;
  for (let at = 0; at < count; at += 1) rig.backend.putInstance(`web-${at}`, 'web');
  const watch = async () => {
    let text = '';
    for await (const chunk of await response(begin(rig, '/v1/watch?kind=instance').end())) {
      text += chunk;
      if (text.includes('event: synced')) break;
    }
    return text.split('event: put').length - 1;
  };
  const list = async () => (await pageAt('/v1/instances'))[0].length;
  let [mostLooks, looks] = [0, clock.looks];
  let turn = setImmediate(function countLooks() {
    mostLooks = Math.max(mostLooks, clock.looks - looks);
    looks = clock.looks;
    turn = setImmediate(countLooks);
  });
  const counts = await Promise.all([1, 2, 3, 4, 5].flatMap(() => [list(), watch()]));
  clearImmediate(turn);
  expect(counts).toEqual(new Array(10).fill(count));
  expect(looks).toBeGreaterThan(9 * count);
  expect(mostLooks).toBeLessThan(count / 5);
});
