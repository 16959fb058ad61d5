/**
 * Every route with every role (the `access/` invariants). test/security/all-routes.test.ts uses a
 * real tree.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ROUTE_CASES, USERS } from '../testing/route-cases.ts';
import { startTeams, type TeamRig, TO_SITE } from '../testing/team-rig.ts';
import { tryAllRoutes } from '../testing/try-routes.ts';

let teams: TeamRig;
beforeAll(async () => {
  teams = await startTeams();
});
afterAll(() => teams.close());

test('each route has a row in route-cases.ts', () => {
  const tried = new Set(ROUTE_CASES.map(({ route }) => route));
  expect([...tried].sort()).toEqual(teams.root.api.routes.toSorted());
});

test.each(USERS)('%s gets what the role allows, and nothing of the other team', async (user) => {
  expect(await tryAllRoutes(user, teams.as(user))).toEqual([]);
});

test.each(['provider', 'developer'] as const)('so does a %s two levels below', async (user) => {
  expect(await tryAllRoutes(user, teams.as(user, TO_SITE))).toEqual([]);
});
