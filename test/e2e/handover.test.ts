/** Users who keep their connections are handed over, at a site without its root (ADR 0047). */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { HandoverRig } from '../rig/handover.ts';

let rig: HandoverRig;
beforeAll(async () => {
  rig = await HandoverRig.start({ layout: 'one site' });
});
afterAll(() => rig?.close());

test('keep-alive, HTTP/2, WebSocket and the library move without a failed request', async () => {
  const { network, site } = rig;
  await Promise.all([
    rig.applyAware('aware', 8080),
    rig.applyPlain('plain', 8090, { handover: 'close' }),
  ]);
  const haveShares = async () =>
    (await site.api('city').services()).every(({ spec }) => spec.selfOrganising?.max === 2);
  await site.until('the site may add instances', haveShares, 30_000);
  const users = await Promise.all([
    rig.startUser('library', 'aware', 8080),
    rig.startUser('websocket', 'aware', 8080),
    rig.startUser('http2', 'aware', 8081),
    rig.startUser('keep-alive', 'plain', 8090),
  ]);
  await network.cut(['root']);

  for (const user of users) await rig.slowDown(user);
  for (const user of users) await rig.untilServed(user, 'near', 40_000);
  const haveArrived = async () => {
    const views = await Promise.all(['aware', 'plain'].map((one) => site.api('city').usersOf(one)));
    return views.flatMap(({ moves }) => moves).filter(({ state }) => state === 'arrived').length;
  };
  await site.until('all moves count', async () => (await haveArrived()) === users.length, 30_000);
  expect(users.flatMap(({ failures }) => failures)).toEqual([]);
});
