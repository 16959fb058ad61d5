import { beforeAll, expect, test } from 'vitest';
import { SLOW_CERTIFICATE } from '../../../../test/rig/forged-certificates.ts';
import { Authority, makeAuthority } from '../../../adapters/tls/authority.ts';
import { makeKey } from '../../../adapters/tls/certificate-request.ts';
import { VoterCipher } from '../../../adapters/tls/voter-cipher.ts';
import { sealSecret } from '../../../core/kinds/secret/seal.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { sha256 } from '../../../drivers/sha256.ts';
import { certificateProblems, lostHostProblems } from './certificate-check.ts';

let cipher: VoterCipher;
let data: { readonly certificate: string; readonly key: string };
beforeAll(async () => {
  const documents = await makeAuthority(Date.now());
  const authority = new Authority(documents);
  cipher = new VoterCipher(documents.caKeyPem);
  const identity = await authority.makeServerIdentity(['shop.example.org'], Date.now());
  data = { certificate: identity.certificatePem, key: identity.keyPem };
});

/** What is wrong if a service publishes the host with a secret that has these values. */
function problemsOf(host: string, values: Readonly<Record<string, string>>): readonly string[] {
  const state = new OrchestratorState(sha256);
  const spec = sealSecret('shop-cert', { data: values }, cipher);
  const times = { createdAtMs: 0, updatedAtMs: 0 };
  state.putResource({ kind: 'Secret', name: 'shop-cert', labels: {}, spec, ...times });
  const publish = [{ port: 443, host, certificate: 'shop-cert' }];
  const service = serviceSpecSchema.parse({ runtime: 'process', command: ['x'], publish });
  return certificateProblems(service, state, cipher).map(({ message }) => message);
}

test('a certificate has to fit its host and its key', async () => {
  expect(problemsOf('shop.example.org', data)).toEqual([]);
  expect(problemsOf('blog.example.org', data)).toEqual([
    'secret shop-cert is for shop.example.org, not for blog.example.org',
  ]);
  expect(problemsOf('shop.example.org', { ...data, key: await makeKey() })).toEqual([
    'the key in secret shop-cert belongs to another certificate',
  ]);
  expect(problemsOf('shop.example.org', { ...data, key: 'x' })[0]).toContain('both as PEM');
});

test('a chain that would be slow to load is refused', () => {
  for (const more of [SLOW_CERTIFICATE, data.certificate.repeat(10)]) {
    const values = { ...data, certificate: data.certificate + more };
    expect(problemsOf('shop.example.org', values)[0]).toContain('both as PEM');
  }
});

test('a shared certificate must keep the hosts that it covers, but need not add any', async () => {
  const authority = new Authority(await makeAuthority(Date.now()));
  const hostOf = (site: string) => `${site}.example.org`;
  const secretFor = async (...sites: string[]) => {
    const made = await authority.makeServerIdentity(sites.map(hostOf), Date.now());
    const values = { certificate: made.certificatePem, key: made.keyPem };
    return { name: 'shops', labels: {}, spec: sealSecret('shops', { data: values }, cipher) };
  };
  const routes = ['graz', 'linz', 'ulm'].map((site) => ({ host: hostOf(site), service: 'shop' }));
  const { spec: previous } = await secretFor('graz', 'linz', 'closed');
  expect(lostHostProblems(await secretFor('graz', 'linz'), previous, routes, cipher)).toEqual([]);
  expect(lostHostProblems(await secretFor('graz', 'ulm'), previous, routes, cipher)).toMatchObject([
    { message: expect.stringContaining('not for linz.example.org; service shop publishes') },
  ]);
});
