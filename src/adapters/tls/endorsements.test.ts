/** Endorsements (formats/endorsements.ts), with the certificates that real authorities sign. */
import { expect, test } from 'vitest';
import type { ChildKind } from '../../core/model/messages/membership.ts';
import { endorse, leadsToCa } from '../../formats/endorsements.ts';
import { Authority, CERTIFICATE_LIFETIME_MS, makeAuthority } from './authority.ts';
import { makeCertificateRequest, makeKey } from './certificate-request.ts';

const NOW_MS = Date.UTC(2026, 0, 1);
const newAuthority = async () => new Authority(await makeAuthority(NOW_MS));

async function memberOf(parent: Authority, kind: ChildKind, name = 'child') {
  const keyPem = await makeKey();
  const csrPem = makeCertificateRequest(keyPem, name);
  const certificatePem = await parent.signChild({ csrPem, name, kind, nowMs: NOW_MS });
  return { caPem: parent.caPem, certificatePem, keyPem };
}

test('endorsements lead only from a cluster below the CA to that CA', async () => {
  const [root, region, site] = await Promise.all([newAuthority(), newAuthority(), newAuthority()]);
  const ofRegion = endorse(region.caPem, await memberOf(root, 'cluster'));
  const ofSite = endorse(site.caPem, await memberOf(region, 'cluster'));
  const fingerprint = root.caFingerprint;
  const leads = (chain: (typeof ofSite)[], nowMs = NOW_MS) =>
    leadsToCa({ fingerprint, path: ['child', 'child'] }, site.caPem, chain, nowMs);

  expect(leads([ofSite, ofRegion])).toBe(true);
  expect(leads([ofSite, ofRegion], NOW_MS + CERTIFICATE_LIFETIME_MS + 1_000)).toBe(false);
  expect(leads([])).toBe(false);
  expect(leads([ofSite])).toBe(false);
  expect(leads([ofRegion]), 'copied from another cluster').toBe(false);
  expect(leads([{ ...ofSite, parentCaPem: root.caPem }]), 'of another parent').toBe(false);
  expect(leads([endorse(site.caPem, await memberOf(root, 'node'))]), 'of a node').toBe(false);
  expect(leads([{ ...ofSite, certificatePem: 'text' }])).toBe(false);
});

test('a cluster cannot pose as the root, as its parent or as another cluster', async () => {
  const [root, region, site] = await Promise.all([newAuthority(), newAuthority(), newAuthority()]);
  const chain = [
    endorse(site.caPem, await memberOf(region, 'cluster', 'munich')),
    endorse(region.caPem, await memberOf(root, 'cluster', 'eu')),
  ];
  const passesAs = (...path: string[]) =>
    leadsToCa({ fingerprint: root.caFingerprint, path }, site.caPem, chain, NOW_MS);

  expect(passesAs('eu', 'munich')).toBe(true);
  for (const path of [[], ['eu'], ['munich'], ['eu', 'paris'], ['us', 'munich']])
    expect(passesAs(...path), path.join('/')).toBe(false);
});

test('a second CA behind the pinned one is refused', async () => {
  const [root, impostor] = await Promise.all([newAuthority(), newAuthority()]);
  const wanted = { fingerprint: root.caFingerprint, path: [] };
  expect(leadsToCa(wanted, root.caPem, [], NOW_MS)).toBe(true);
  expect(leadsToCa(wanted, `${root.caPem}\n${impostor.caPem}`, [], NOW_MS)).toBe(false);
});
