/** Machines that were off until their certificates expired (ADR 0013), with libfaketime. */
import { existsSync, readdirSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { validityOf } from '../../../src/adapters/tls/fingerprint.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';

const YEAR_S = 365 * 86_400;
const HANG_MS = 400_000;
const LIBRARY = readdirSync('/usr/lib')
  .map((folder) => `/usr/lib/${folder}/faketime/libfaketimeMT.so.1`)
  .find(existsSync);
/** The certificate that each member has to renew. */
const CERTIFICATES = {
  'root-1': 'member.pem',
  ulm: 'member.pem',
  voter: 'node.pem',
  learner: 'replica.pem',
};
const MEMBERS = Object.keys(CERTIFICATES);

let folder: string;
let fleet: Deployment;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'tendril-clock-'));
  await writeFile(join(folder, 'offset'), '+0\n');
  const env = {
    LD_PRELOAD: LIBRARY ?? expect.fail('libfaketime is not installed'),
    FAKETIME_TIMESTAMP_FILE: join(folder, 'offset'),
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
    FAKETIME_FORCE_MONOTONIC_FIX: '0',
    NO_FAKE_STAT: '1',
  };
  fleet = await startDeployment({ env });
  await fleet.addNode('root-1', 'root');
  await fleet.addNode('stolen', 'root');
  await fleet.addOrchestrator('ulm', 'root', true);
  await fleet.addReplica('voter', 'root', 'voter');
  await fleet.addReplica('learner', 'root', 'learner');
  const sealed = join(fleet.node('voter').directory, 'documents/authority.sealed');
  await fleet.until('the voter has the key of the authority', () => existsSync(sealed), 60_000);
  await fleet.node('stolen').kill();
  await fleet.api('root').removeChild('node', 'stolen');
}, HANG_MS);
afterAll(async () => {
  await fleet?.abandon();
  await rm(folder, { recursive: true });
});

async function expiryOf(name: string, file: string): Promise<number> {
  const pem = await readFile(join(fleet.node(name).directory, 'documents', file), 'utf8');
  return validityOf(pem).notAfterMs;
}

test.each([
  ['before', 1, ['root', ...MEMBERS]],
  ['after', 2, [...MEMBERS, 'root']],
])(
  'a worker, a site, a voter and a learner renew when the root starts %s them',
  { timeout: HANG_MS },
  async (_, years, order) => {
    for (const one of fleet.processes.values()) await one.kill();
    await writeFile(join(folder, 'offset'), `+${years * YEAR_S}\n`);
    const nowMs = Date.now() + years * YEAR_S * 1000;
    for (const [name, file] of Object.entries(CERTIFICATES))
      expect(await expiryOf(name, file), name).toBeLessThan(nowMs);
    for (const name of order) await fleet.node(name).start();

    for (const [name, file] of Object.entries(CERTIFICATES))
      await fleet.until(
        `${name} has a current certificate`,
        async () => (await expiryOf(name, file)) > nowMs,
        120_000,
      );
    const countReady = async () =>
      (await fleet.api('root').nodes()).items.filter(({ state }) => state === 'ready').length;
    await fleet.until(
      'all are ready',
      async () => (await countReady().catch(() => 0)) === 4,
      60_000,
    );
  },
);

test(
  'a removed worker gets no certificate, and the root says why',
  async () => {
    const stolen = fleet.node('stolen');
    const before = await expiryOf('stolen', 'member.pem');
    await stolen.start();
    await fleet.until(
      'the renewal is refused',
      () =>
        stolen.log.some(
          ({ msg, problem }) =>
            msg.includes('cannot renew') && `${problem}`.includes('not a member'),
        ),
      60_000,
    );
    expect(await expiryOf('stolen', 'member.pem')).toBe(before);
    const readEvents = async () => (await fleet.cli('--context', 'root', 'events')).stdout;
    await fleet.until(
      'the root has an event',
      async () => /node\/stolen +refused: it was removed/.test(await readEvents()),
      60_000,
    );
  },
  HANG_MS,
);
