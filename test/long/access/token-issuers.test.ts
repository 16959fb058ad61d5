/** Tokens end with their issuer (access/ends-with-issuer), through the command line. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';

let fleet: Deployment;
beforeAll(async () => {
  fleet = await startDeployment({ clusters: { ulm: 0 } });
});
afterAll(() => fleet?.abandon());

const idOf = (token: string) => token.split('.')[2] ?? '';

async function attempt(token: string, line: string) {
  const { server } = await fleet.target('root');
  return fleet.cli('--server', server, '--token', token, ...line.split(' '));
}

async function run(token: string, line: string): Promise<string> {
  const { exitCode, stderr, stdout } = await attempt(token, line);
  expect(exitCode, stderr).toBe(0);
  return stdout.trim();
}

const admin = async (line: string) => run((await fleet.target('root')).token, line);
const works = (...tokens: string[]) =>
  Promise.all(tokens.map(async (token) => (await attempt(token, 'whoami')).exitCode === 0));

test('a token that a developer has created ends with the revoked one', async () => {
  const first = await admin('user create dev --role developer --namespace default');
  const second = await run(first, 'token create');
  expect(await admin('token list')).toMatch(
    new RegExp(`${idOf(second)} .* dev, token ${idOf(first)}`),
  );
  const line = `token/${idOf(second)} (user dev) ends too`;
  expect(await admin(`token revoke ${idOf(first)} --dry-run`)).toContain(line);
  expect(await works(first, second)).toEqual([true, true]);
  expect(await admin(`token revoke ${idOf(first)} ${idOf(second)}`)).toContain(line);
  expect(await works(first, second)).toEqual([false, false]);
});

test('a user is deleted, and the token for CI goes to a colleague', async () => {
  const ann = await admin('user create ann --role admin');
  await admin('user create bob --role admin');
  const ci = await run(ann, 'user create ci --role operator');
  const spare = await run(ann, 'token create --role viewer');
  const refused = await attempt(ann, `user delete bob --keep ${idOf(ci)}`);
  expect(refused.stderr).toContain('among those that would end');
  const output = await admin(`user delete ann --keep ${idOf(ci)} --to bob`);
  expect(output).toContain(`token/${idOf(ci)} (user ci) stays valid; issuer: bob`);
  expect(await works(ann, spare, ci)).toEqual([false, false, true]);
  expect(await admin('delete user bob')).toContain(`token/${idOf(ci)} (user ci) ends too`);
  expect(await works(ci)).toEqual([false]);
});

test('a rotation hands tokens over, also at a site, unless the token has leaked', async () => {
  const old = await admin('token create --role admin');
  const child = await run(old, 'token create --role viewer');
  const atSite = idOf(await run(old, '--site ulm token create --role admin'));
  const listAtSite = () => admin('--site ulm token list');
  expect(await listAtSite()).toContain(`token ${idOf(old)} of the parent`);
  const next = await run(old, 'token rotate');
  expect(await works(old, next, child)).toEqual([false, true, true]);
  await fleet.until(
    'the site follows',
    async () => (await listAtSite()).includes(idOf(next)),
    10_000,
  );
  const last = await run(next, 'token rotate --leaked');
  expect(await works(next, last, child)).toEqual([false, true, false]);
  await fleet.until('the token ends', async () => !(await listAtSite()).includes(atSite), 10_000);
});

test('members stay when the token that has issued their join token is revoked', async () => {
  const { token: first } = await fleet.target('root');
  const second = await admin('token create --role admin');
  const output = await run(second, `token revoke ${idOf(first)}`);
  expect(output).toContain(`token/${idOf(second)} (admin) stays valid`);
  expect(output).toMatch(/site\/ulm joined with token \w+, and remains a member/);
  expect(await run(second, '--site ulm whoami')).toContain('admin');
});
