/** What is on the card of a revoked or removed member stays useless, with real processes. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { FileStore } from '../../../src/adapters/file-store/store.ts';
import { joinParent, renewAtParent } from '../../../src/adapters/tls/join-client.ts';
import { must } from '../../../src/core/base/assert.ts';
import { readParentIdentity } from '../../../src/server/membership.ts';
import { readReplicaKey } from '../../../src/server/replica/replica-identity.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { addImageBox, declareSerials } from '../../rig/image-boxes.ts';
import { Team } from '../../rig/two-teams.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

const WAIT_MS = 90_000;
let edge: Deployment;

async function tendril(words: string, context = 'root'): Promise<string> {
  const { exitCode, stderr, stdout } = await edge.cli('--context', context, ...words.split(' '));
  if (exitCode !== 0) throw new Error(stderr);
  return stdout.trim();
}

const untilShown = (words: string, pattern: RegExp, context = 'root') =>
  edge.until(
    `${words} shows ${pattern}`,
    async () => pattern.test(await tendril(words, context)),
    WAIT_MS,
  );
const documentsOf = (box: string) => new FileStore(join(edge.node(box).directory, 'documents'));
const identityOf = async (box: string) =>
  must(await readParentIdentity(documentsOf(box)), 'an identity');

beforeAll(async () => {
  edge = await startDeployment();
});

afterAll(() => edge?.abandon());

test('enrolment/stolen-card-claims-nothing: a box with the same image waits for its approval', async () => {
  const unrelated = (await tendril('token create --role enrol')).split('.')[2] ?? '';
  const token = await tendril('token create --role enrol');
  const id = token.split('.')[2];
  writeFileSync(join(edge.directory, 'image-token'), token);
  await declareSerials(edge, { ulm: 'sn-ulm', graz: 'sn-graz' });
  await (await addImageBox(edge, 'stolen', 'sn-ulm')).start();
  const report = await tendril('site revoke ulm');
  expect(report).toMatch(new RegExp(`Disarmed enrolment tokens:\\s+${id}\\s.*node approve`, 's'));
  expect(report).not.toContain(unrelated);
  await edge.node('stolen').stop();
  expect(await tendril('status')).toMatch(/Disarmed .* graz waits for:\s+tendril node approve/);

  // A waiting box is not up, so its start may be rejected.
  (await addImageBox(edge, 'next', 'sn-graz')).start().catch(() => undefined);
  await untilShown('get enrolments', /sn-graz .*disarmed.*node approve \w+ --name graz/);
  expect(await tendril('describe site graz')).toContain('has not joined');
  await tendril('node approve sn-graz --name graz');
  await untilShown('describe site graz', /State: +online/);
  expect(await tendril('describe site ulm')).toMatch(/still members:\s+site\/graz/);
  await edge.node('next').stop();
});

test('site replace checks the permissions before it asks', async () => {
  const { stderr } = await (await Team.create(edge, 'team')).cli('site', 'replace', 'graz');
  expect(stderr).toContain('replacing a site needs nodes.write');
});

test('admission/ended-keys-stay-out: all voters of a site that returns get a new key', async () => {
  await edge.addOrchestrator('bonn', 'root', true);
  for (const name of ['b2', 'b3']) await edge.addReplica(name, 'bonn', 'voter');
  await edge.until(
    'the voters share a key',
    () => Promise.all(['b2', 'b3'].map(identityOf)),
    WAIT_MS,
  );
  const areAllVoters = async () =>
    (await edge.api('b2').group()).replicas.filter(({ role }) => role === 'voter').length === 3;
  await edge.until('three voters', areAllVoters, WAIT_MS);
  const copied = await identityOf('bonn');
  const token = await tendril('site replace bonn --yes');
  const request = {
    ...copied,
    token,
    name: 'bonn',
    kind: 'cluster',
    clock: { nowMs: Date.now },
  } as const;
  await expect(joinParent(request)).rejects.toMatchObject({ code: 'key_revoked' });

  await edge.node('bonn').stop();
  const hasOtherLeader = async () => /^b\d$/.test((await edge.api('b2').group()).leader ?? '');
  await edge.until('another voter leads', hasOtherLeader, WAIT_MS);
  await edge.node('bonn').start(['--parent', copied.url, '--token', token]);
  await untilShown('describe site bonn', /State: +online/);
  const { keyPem } = await identityOf('bonn');
  for (const name of ['b2', 'b3'])
    await edge.until(
      `${name} has the key`,
      async () => (await identityOf(name)).keyPem === keyPem,
      WAIT_MS,
    );
  await expect(renewAtParent(copied.url, copied)).rejects.toMatchObject({ code: 'not_a_member' });
});

test('a removed replica returns with a new key', async () => {
  const before = await readReplicaKey(documentsOf('b3'));
  await edge.node('b3').stop();
  await edge.until('b3 is removed', () => tendril('node remove b3', 'b2'), WAIT_MS);
  const token = await tendril('token create --role voter', 'b2');
  const url = `https://127.0.0.1:${edge.node('b2').port}`;
  await edge.node('b3').start(['--join', url, '--role', 'voter', '--token', token]);
  await untilShown('get nodes', /b3 +ready/, 'b2');
  expect(await readReplicaKey(documentsOf('b3'))).not.toBe(before);
});
