import { once } from 'node:events';
import { duplexPair } from 'node:stream';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { beforeAll, expect, test } from 'vitest';
import type { HostCertificate } from '../../core/model/spec/secrets.ts';
import { proxyHeader } from '../../services/connections/core/proxy-header.ts';
import { Authority, makeAuthority } from './authority.ts';
import type { ChildIdentity } from './dial.ts';
import { acceptUser } from './user-tls.ts';

const HOST = 'shop.example.org';
let identity: ChildIdentity;
let certificate: HostCertificate;
beforeAll(async () => {
  const authority = new Authority(await makeAuthority(Date.now()));
  identity = await authority.makeServerIdentity([HOST], Date.now());
  certificate = { certificate: identity.certificatePem, key: identity.keyPem };
});

test.each([
  ['without the address of the user', new Uint8Array()],
  [
    'with the address of the user',
    proxyHeader({ address: '192.0.2.1', port: 5_000 }, { address: '192.0.2.2', port: 443 }),
  ],
])('a node ends the TLS connection of a user: %s', async (_, header) => {
  const [orchestrator, node] = duplexPair();
  if (header.length > 0) orchestrator.write(header);
  const accepting = acceptUser(node, certificate);
  const user = connect({ socket: orchestrator, servername: HOST, ca: identity.caPem });
  user.write('hello');
  const accepted = await accepting;
  expect(Buffer.from(accepted.header)).toEqual(Buffer.from(header));
  const [question] = await once(accepted.user, 'data');
  expect(String(question)).toBe('hello');
  accepted.user.end('welcome');
  expect(await text(user)).toBe('welcome');
});

test('a user who leaves before TLS begins is refused', async () => {
  const [orchestrator, node] = duplexPair();
  orchestrator.end();
  await expect(acceptUser(node, certificate)).rejects.toMatchObject({ code: 'unreachable' });
});
