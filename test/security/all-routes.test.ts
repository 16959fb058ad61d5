/** Every route with every role, at a real root and through two levels of a real tree. */

import { writeFile } from 'node:fs/promises';
import { Agent, request as httpsRequest } from 'node:https';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { fullNameOf, manifestOf, runOf, USERS } from '../../src/api/testing/route-cases.ts';
import {
  declareTeam,
  OTHER,
  OWN,
  senderOfRequests,
  tryAllRoutes,
} from '../../src/api/testing/try-routes.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { series } from '../rig/series.ts';

const TO_SITE = ['region', 'site'];
const agent = new Agent({ keepAlive: true, checkServerIdentity: () => undefined });
const tokens = new Map<string, string>();
/** By orchestrator and namespace. */
const instances = { root: {}, site: {} };
let site: Deployment;
let caPem: string;

function as(user: string, through: readonly string[] = []) {
  const { port } = site.root;
  const token = tokens.get(user) ?? '';
  return senderOfRequests(
    (init) => httpsRequest({ ...init, agent, ca: caPem, host: '127.0.0.1', port }),
    token,
    through,
  );
}

async function cli(user: string, line: string) {
  return site.cli('--context', 'root', '--token', tokens.get(user) ?? '', ...line.split(' '));
}

/** `role`: none for a user without a binding. */
async function addUser(name: string, role?: string, scope: object = {}): Promise<void> {
  const header = { apiVersion: 'tendril/v1', metadata: { name } };
  const binding = { ...header, kind: 'RoleBinding', spec: { role, users: [name], ...scope } };
  const resources = [{ ...header, kind: 'User' }, ...(role ? [binding] : [])];
  const applied = await as('owner')({ method: 'POST', path: '/v1/apply', body: { resources } });
  expect(applied.text).not.toMatch(/refused|error/);
  tokens.set(name, (await site.api('root').createToken({ role: 'user', user: name })).token);
}

beforeAll(async () => {
  site = await startDeployment();
  await site.addOrchestrator('region', 'root', false);
  await site.addOrchestrator('site', 'region', false);
  await site.addNode('node', 'site');
  const target = await site.target('root');
  caPem = target.caPem ?? '';
  tokens.set('owner', target.token);
  for (const [orchestrator, through] of [
    ['root', []],
    ['site', TO_SITE],
  ] as const)
    for (const subject of [OTHER, OWN]) {
      await declareTeam(as('owner', through), subject);
      const [running] = await site.running(orchestrator, fullNameOf(subject), 1, 60_000);
      Object.assign(instances[orchestrator], { [subject.namespace]: running?.id });
      await as(
        'owner',
        through,
      )({ method: 'GET', path: `/v1/runs/${runOf(subject)}?waitMs=30000` });
    }
  const inTeam = { namespaces: [OWN.namespace] };
  for (const role of ['admin', 'provider']) await addUser(role, role);
  for (const role of ['operator', 'developer', 'viewer']) await addUser(role, role, inTeam);
  await addUser('unbound');
  await addUser('visitor', 'developer', { ...inTeam, clusters: ['region/site'] });
  await site.until(
    'the site knows the last user',
    async () => {
      const { status } = await as('visitor', TO_SITE)({ method: 'GET', path: '/v1/services' });
      return status === 200;
    },
    30_000,
  );
}, 240_000);
afterAll(() => {
  agent.destroy();
  return site?.close();
});

test.each(USERS)('%s gets what the role allows, and nothing of the other team', async (user) => {
  expect(await tryAllRoutes(user, as(user), instances.root)).toEqual([]);
});

// The visitor is a developer whose binding holds only in the site.
const USERS_BELOW = [
  ['visitor', 'developer'],
  ['provider', 'provider'],
  ['admin', 'admin'],
  ['operator', 'operator'],
  ['viewer', 'viewer'],
] as const;

test.concurrent.each(series(USERS_BELOW.slice(0, 2), USERS_BELOW.slice(2)))(
  'so does %s two levels below',
  async (user, role) => {
    expect(await tryAllRoutes(role, as(user, TO_SITE), instances.site)).toEqual([]);
  },
  600_000, // each forwarded request opens a connection at both levels
);

test('a binding to the site gives nothing above it', async () => {
  for (const through of [[], ['region']])
    expect(await as('visitor', through)({ method: 'GET', path: '/v1/services' })).toMatchObject({
      status: 403,
    });
});

test('the commands of a developer work, also in the site', async () => {
  await writeFile(join(site.directory, 'tulip.json'), JSON.stringify(manifestOf('Service', OWN)));
  const commands = ['status', 'top', 'get services --all-sites', 'apply -f tulip.json --wait'];
  const ofService = ['describe service tulip', 'logs tulip', 'exec tulip -- true'];
  const inSite = ofService.map((line) => `--site region/site ${line}`);
  for (const line of [...commands, ...ofService, ...inSite]) {
    const { exitCode, stderr, stdout } = await cli('developer', `-n ${OWN.namespace} ${line}`);
    expect(exitCode, `${line}: ${stderr}`).toBe(0);
    expect(stdout).not.toContain(OTHER.name);
  }
  const refused = await cli('developer', `-n ${OTHER.namespace} exec walnut -- true`);
  expect(refused.stderr).toMatch(/lacks the permission \S+ in\s+namespace team-b/);
});

test('the commands of a provider work, and show nothing of the teams', async () => {
  const commands = [
    'status',
    'top',
    'events',
    'describe node region/site/node',
    'describe cluster region',
  ];
  for (const line of [
    ...commands,
    'node cordon region/site/node',
    'node uncordon region/site/node',
  ]) {
    const { exitCode, stderr, stdout } = await cli('provider', line);
    expect(exitCode, `${line}: ${stderr}`).toBe(0);
    expect(stdout).not.toMatch(/tulip|walnut/);
  }
});

test('the commands of a user of one site work from the root', async () => {
  const listed = await cli('visitor', `-n ${OWN.namespace} get services --all-sites`);
  expect(listed.stdout, listed.stderr).toMatch(/^region\/site +tulip/m);
  expect((await cli('visitor', 'doctor')).stdout).toMatch(/token +accepted/);
});

test('the logs of the processes have no events and no output of the teams', () => {
  for (const name of ['root', 'region', 'site'])
    expect(JSON.stringify(site.node(name).log)).not.toMatch(/tulip|walnut/);
  const ofNode = JSON.stringify(site.node('node').log);
  expect(ofNode).toContain('team-a_tulip-');
  expect(ofNode).not.toContain('output of');
});
