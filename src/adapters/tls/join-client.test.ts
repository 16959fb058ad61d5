import { once } from 'node:events';
import { createServer } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { TlsSite } from '../../../test/rig/tls-site.ts';
import type { TokenRecord } from '../../core/model/messages/membership.ts';
import { idPrefixOfToken } from '../../core/model/token.ts';
import { systemClock } from '../system-clock/clock.ts';
import { Authority, makeAuthority } from './authority.ts';
import { call } from './call.ts';
import { makeCertificateRequest, makeKey } from './certificate-request.ts';
import type { ChildIdentity } from './dial.ts';
import { certificateFingerprint, keyFingerprint, validityOf } from './fingerprint.ts';
import { type JoinInput, joinGroup, joinParent, renewAtParent } from './join-client.ts';
import { makeToken } from './token-secret.ts';

describe('joining', () => {
  let site: TlsSite;
  let keyPem: string;
  beforeEach(async () => {
    [site, keyPem] = await Promise.all([TlsSite.open(), makeKey()]);
  });
  afterEach(() => site.close());

  const join = (change: Partial<JoinInput> = {}, record: Partial<TokenRecord> = {}) =>
    joinParent({
      url: site.url,
      token: change.token ?? site.token(record),
      name: 'n1',
      kind: 'node',
      keyPem,
      clock: systemClock,
      ...change,
    });

  const joined = async (
    change: Partial<JoinInput> = {},
    record: Partial<TokenRecord> = {},
  ): Promise<ChildIdentity> => {
    const { caPem, certificatePem } = await join(change, record);
    return { caPem, certificatePem, keyPem: change.keyPem ?? keyPem };
  };

  const whoAmI = (identity: ChildIdentity) =>
    call({ url: site.url, method: 'GET', path: '/peer', trust: identity });

  it('results in a certificate that identifies the child', async () => {
    const response = await join();
    expect(response).toMatchObject({ orchestratorName: 'root', caPem: site.authority.caPem });
    expect(await whoAmI({ ...response, keyPem })).toEqual({
      name: 'n1',
      kind: 'node',
      publicKeyFingerprint: keyFingerprint(keyPem),
      certificateFingerprint: certificateFingerprint(response.certificatePem),
    });
    expect([...site.tokens.values()]).toMatchObject([{ usesLeft: 0 }]);
  });

  it('admits a cluster with a cluster token', async () => {
    const identity = await joined({ name: 'garching', kind: 'cluster' }, { role: 'cluster' });
    expect(await whoAmI(identity)).toMatchObject({ name: 'garching', kind: 'cluster' });
  });

  it.each([
    ['token_expired', { expiresAtMs: 1 }],
    ['token_used_up', { usesLeft: 0 }],
    ['wrong_role', { role: 'cluster' }],
    ['wrong_role', { role: 'admin' }],
    ['token_unknown', { id: 'gone', secretHash: 'gone' }],
  ] as const)(
    'is refused with %s for a token with %o, and leaves no trace',
    async (code, record) => {
      await expect(join({}, record)).rejects.toMatchObject({ code });
      expect(site.children.size).toBe(0);
      expect(site.commits).toBe(0);
    },
  );

  it('refuses an invalid token without a request to the parent', async () => {
    await expect(join({ token: 'let me in' })).rejects.toMatchObject({ code: 'token_malformed' });
    expect(site.bodies).toEqual([]);
  });

  it('fails if the CA is not the one in the token, before the secret is sent', async () => {
    const other = await TlsSite.open();
    const token = other.token();
    await other.close();
    await expect(join({ token })).rejects.toMatchObject({ code: 'wrong_ca' });
    expect(site.bodies).toEqual(['']);
  });

  it('fails if a server shows the right CA without having its key', async () => {
    // An impostor relays the true CA, which is no secret, from a port of its own.
    const impostor = await TlsSite.open();
    impostor.server.replaceIdentity({
      ...(await impostor.authority.makeServerIdentity(['localhost'], Date.now())),
      caPem: site.authority.caPem,
    });
    Object.defineProperty(impostor.authority, 'caPem', { value: site.authority.caPem });
    await expect(join({ url: impostor.url })).rejects.toMatchObject({ code: 'wrong_ca' });
    expect(impostor.bodies).toEqual(['']);
    await impostor.close();
  });

  it('fails if a server shows its own CA behind the right one', async () => {
    const impostor = await TlsSite.open();
    const value = `${site.authority.caPem}\n${impostor.authority.caPem}`;
    Object.defineProperty(impostor.authority, 'caPem', { value });
    const refusal = await join({ url: impostor.url }).catch((error: unknown) => error);
    await impostor.close();
    expect(impostor.bodies).toEqual(['']);
    expect(refusal).toMatchObject({ code: 'wrong_ca' });
  });

  it('keeps a name for the key that has it', async () => {
    await join();
    await expect(join({ keyPem: await makeKey() })).rejects.toMatchObject({
      code: 'name_taken',
      message: 'The name is taken: n1',
    });
    expect(site.children.get('n1')?.publicKeyFingerprint).toBe(keyFingerprint(keyPem));
    expect([...site.tokens.values()].map(({ usesLeft }) => usesLeft)).toEqual([0, 1]);
  });

  it('keeps the name of the orchestrator for the node in its own process', async () => {
    await expect(join({ name: 'root' })).rejects.toMatchObject({ code: 'name_taken' });
    expect(site.commits).toBe(0);
  });

  it('admits one of two children that use the last use of a token at the same time', async () => {
    const token = site.token();
    const outcomes = await Promise.allSettled([
      join({ token, name: 'n1' }),
      join({ token, name: 'n2', keyPem: await makeKey() }),
    ]);
    expect(outcomes.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    expect(site.children.size).toBe(1);
  });

  it('is repeated after a lost answer, and uses the token once', async () => {
    const token = site.token({ usesLeft: 2 });
    site.loseNextAnswer = true;
    expect(await whoAmI(await joined({ token }))).toMatchObject({ name: 'n1' });
    expect(site.loseNextAnswer).toBe(false);
    expect(site.children.size).toBe(1);
    expect([...site.tokens.values()]).toMatchObject([{ usesLeft: 1 }]);
  });

  it('retries while the replicas elect a leader', async () => {
    site.hasLeader = false;
    await join();
    expect([...site.children.keys()]).toEqual(['n1']);
  });

  it('refuses skewed clocks on the child, before the secret is sent, and on the parent', async () => {
    const nowMs = Date.now() - 6 * 60_000;
    await expect(join({ clock: { nowMs: () => nowMs } })).rejects.toMatchObject({
      code: 'clock_skew',
    });
    expect(site.bodies).toEqual(['']);
    const body = {
      token: site.token(),
      name: 'n1',
      kind: 'node',
      csrPem: makeCertificateRequest(keyPem, 'n1'),
      nowMs,
    };
    const trust = { caPem: site.authority.caPem };
    const request = call({ url: site.url, method: 'POST', path: '/v1/join', trust, body });
    await expect(request).rejects.toMatchObject({
      code: 'clock_skew',
      message: expect.stringContaining('the time on n1 is '),
    });
  });

  it('does not blame the clocks if the retries take longer than the tolerated skew', async () => {
    site.nowMs = () => Date.now() + site.bodies.length * 4 * 60_000;
    site.hasLeader = false;
    await expect(join({ clock: site })).resolves.toMatchObject({ orchestratorName: 'root' });
    expect(site.bodies).toHaveLength(3);
  });

  it('names the fields of a malformed request', async () => {
    const trust = { caPem: site.authority.caPem };
    const request = call({
      url: site.url,
      method: 'POST',
      path: '/v1/join',
      trust,
      body: { name: 'N 1', kind: 'pet' },
    });
    await expect(request).rejects.toMatchObject({ code: 'invalid_request' });
    await request.catch((error: { details: { field: string }[] }) => {
      expect(error.details.map(({ field }) => field)).toEqual(
        expect.arrayContaining(['name', 'kind', 'token', 'csrPem']),
      );
    });
  });

  it('renews for the same key; the old and the new certificate are the same member', async () => {
    const identity = await joined();
    const renewed = await renewAtParent(site.url, identity);
    expect(renewed.certificatePem).not.toBe(identity.certificatePem);
    expect(await whoAmI(renewed)).toMatchObject({
      name: 'n1',
      publicKeyFingerprint: keyFingerprint(keyPem),
    });
    expect(await whoAmI(identity)).toMatchObject({ name: 'n1' });
  });

  it('does not renew for a removed child, another key, or without a certificate', async () => {
    const identity = await joined();
    const record = site.children.get('n1');
    site.children.clear();
    await expect(renewAtParent(site.url, identity)).rejects.toMatchObject({ code: 'not_a_member' });
    if (record) site.children.set('n1', { ...record, publicKeyFingerprint: '0'.repeat(64) });
    await expect(renewAtParent(site.url, identity)).rejects.toMatchObject({ code: 'not_a_member' });
    if (record) site.children.set('n1', record);
    const renew = { url: site.url, method: 'POST', path: '/v1/renew' } as const;
    const body = { csrPem: makeCertificateRequest(await makeKey(), 'n1') };
    await expect(call({ ...renew, trust: identity, body })).rejects.toMatchObject({
      code: 'invalid_request',
    });
    const unauthenticated = { caPem: identity.caPem };
    await expect(call({ ...renew, trust: unauthenticated, body })).rejects.toMatchObject({
      code: 'unauthenticated',
    });
  });

  it('tls/ignore-validity-dates: renews an expired certificate, but only for a member', async () => {
    await joined();
    const csrPem = makeCertificateRequest(keyPem, 'n1');
    const caPem = site.authority.caPem;
    const old = {
      csrPem,
      name: 'n1',
      kind: 'node',
      nowMs: Date.now() - 10 * 60_000,
      lifetimeMs: 60_000,
    } as const;
    const expired = { caPem, keyPem, certificatePem: await site.authority.signChild(old) };
    expect(await whoAmI(expired)).toMatchObject({ name: 'n1' });
    const renewed = await renewAtParent(site.url, expired);
    expect(validityOf(renewed.certificatePem).notAfterMs).toBeGreaterThan(Date.now());
    site.children.clear();
    await expect(renewAtParent(site.url, expired)).rejects.toMatchObject({ code: 'not_a_member' });
  });

  it('refuses a certificate of another authority, also an expired one, and the orchestrator’s own', async () => {
    const csrPem = makeCertificateRequest(keyPem, 'n1');
    const caPem = site.authority.caPem;
    const other = await TlsSite.open();
    await other.close();
    for (const nowMs of [Date.now(), 0]) {
      const leaf = await other.authority.signChild({ csrPem, name: 'n1', kind: 'node', nowMs });
      // With its whole chain, OpenSSL's last complaint about the expired one is the date.
      for (const certificatePem of [leaf, leaf + other.authority.caPem])
        expect(await whoAmI({ caPem, keyPem, certificatePem })).toEqual({
          refused: expect.stringContaining('a different CA'),
        });
    }

    const own = await site.authority.makeServerIdentity(['localhost'], Date.now());
    expect(await whoAmI({ ...own, caPem })).toEqual({
      refused: 'it does not identify a node or a cluster',
    });
  });

  it('does not take a child for an orchestrator', async () => {
    const identity = await joined();
    site.server.replaceIdentity(identity);
    await expect(whoAmI(identity)).rejects.toMatchObject({
      code: 'wrong_ca',
      message: expect.stringContaining('INVALID_PURPOSE'),
    });
  });

  it('contains no secret in any refusal', async () => {
    const token = site.token({ expiresAtMs: 1 });
    const secret = token.split('.').at(-1);
    const refusal = await join({ token }).catch((error: Error) => error);
    expect(JSON.stringify([refusal, String(refusal), site.refusals])).not.toContain(secret);
  });

  it('detects a parent that signs something else', async () => {
    const sign = site.authority.signChild.bind(site.authority);
    Object.assign(site.authority, {
      signChild: (input: Parameters<typeof sign>[0]) => sign({ ...input, name: 'n9' }),
    });
    await expect(join()).rejects.toMatchObject({ code: 'internal' });
  });
});

it('a joining replica accepts only a confirmed broker from a learner (ADR 0014)', async () => {
  const nowMs = Date.now();
  const authority = new Authority(await makeAuthority(nowMs));
  const keyPem = await makeKey();
  const replica = { id: 'r2', name: 'n2', serverNames: [], nowMs };
  const request = { ...replica, csrPem: makeCertificateRequest(keyPem, 'n2') };
  const joined = {
    certificatePem: await authority.signReplica(request),
    nodeCertificatePem: await authority.signChild({ ...request, kind: 'node' }),
    orchestratorName: 'root',
    broker: 'mqtts://reported:8883',
    leadership: 'standing',
    group: [],
  };
  const cert = await authority.signReplica({ ...request, id: 'r1', name: 'n1' });
  const learner = createHttpsServer({ cert, key: keyPem }, ({ url }, response) =>
    response.end(JSON.stringify(url === '/v1/ca' ? { caPem: authority.caPem, nowMs } : joined)),
  );
  onTestFinished(() => learner.close().closeAllConnections());
  await once(learner.listen(0, '127.0.0.1'), 'listening');
  const joinWith = (broker: string | undefined) =>
    joinGroup({
      ...replica,
      at: `https://127.0.0.1:${(learner.address() as AddressInfo).port}`,
      token: makeToken(authority.caFingerprint, idPrefixOfToken('learner')).text,
      role: 'learner',
      url: 'https://n2:7443',
      works: false,
      keyPem,
      clock: systemClock,
      broker,
    });
  for (const broker of [undefined, 'mqtts://other:8883'])
    await expect(joinWith(broker)).rejects.toThrow('confirm its address with --broker');
  expect(await joinWith(joined.broker)).toMatchObject({ broker: joined.broker });
});

describe('calls', () => {
  it('distinguish these failures: no server, no TLS, no tendril, invalid address, no answer', async () => {
    const ask = (url: string, timeoutMs = 5_000) =>
      call({ url, method: 'GET', path: '/v1/ca', trust: null, timeoutMs });
    const plain = createServer((_request, response) => response.end('hello'));
    await new Promise<void>((resolve) => void plain.listen(0, '127.0.0.1', resolve));
    const { port } = plain.address() as AddressInfo;
    await expect(ask(`https://127.0.0.1:${port}`)).rejects.toMatchObject({ code: 'unreachable' });
    await new Promise((resolve) => plain.close(resolve));
    await expect(ask(`https://127.0.0.1:${port}`)).rejects.toMatchObject({
      code: 'unreachable',
      message: expect.stringContaining('ECONNREFUSED'),
    });
    expect(() => ask('ftp://x')).toThrow(expect.objectContaining({ code: 'invalid_request' }));

    const silent = createTcpServer((socket) => socket.on('error', () => undefined).resume());
    await new Promise<void>((resolve) => void silent.listen(0, '127.0.0.1', resolve));
    const silentUrl = `https://127.0.0.1:${(silent.address() as AddressInfo).port}`;
    await expect(ask(silentUrl, 200)).rejects.toMatchObject({ code: 'unreachable' });
    await expect(
      call({ url: silentUrl, method: 'GET', path: '/', trust: null, connectedTimeoutMs: 50 }),
    ).rejects.toThrow('did not respond within 0.05 s');
    await new Promise((resolve) => silent.close(resolve));
  });

  it('report a certificate that is not valid at this time as such', async () => {
    const site = await TlsSite.open();
    const late = await site.authority.makeServerIdentity(['localhost'], 0);
    site.server.replaceIdentity(late);
    const request = call({
      url: site.url,
      method: 'GET',
      path: '/peer',
      trust: { caPem: site.authority.caPem },
    });
    await expect(request).rejects.toMatchObject({ code: 'clock_skew' });
    await site.close();
  });
});
