import { beforeAll, expect, test } from 'vitest';
import { must } from '../../core/base/assert.ts';
import { Authority, makeAuthority } from './authority.ts';
import { makeCertificateRequest, makeKey } from './certificate-request.ts';
import type { ChildIdentity } from './dial.ts';
import { DiscoveryMessages } from './discovery-messages.ts';

const ID = '0123456789abcdef';
const URL = 'https://10.1.1.2:7443';

let replica: ChildIdentity;
let learner: ChildIdentity;
let worker: ChildIdentity;
let foreign: ChildIdentity;
let messages: DiscoveryMessages;

async function createMembers() {
  const authority = new Authority(await makeAuthority(0));
  const { caPem } = authority;
  const keyPem = await makeKey();
  const request = { csrPem: makeCertificateRequest(keyPem, 'box'), name: 'box', nowMs: 0 };
  const names = { ...request, id: ID, serverNames: [] };
  const ofReplica = await authority.signReplica({ ...names, lifetimeMs: Number.POSITIVE_INFINITY });
  const ofWorker = await authority.signChild({ ...request, kind: 'node' });
  return {
    replica: { caPem, keyPem, certificatePem: ofReplica },
    learner: { caPem, keyPem, certificatePem: await authority.signReplica(names) },
    worker: { caPem, keyPem, certificatePem: ofWorker },
  };
}

beforeAll(async () => {
  ({ learner, replica, worker } = await createMembers());
  foreign = (await createMembers()).replica;
  messages = new DiscoveryMessages(replica.caPem);
});

const respond = (query: Buffer, as: ChildIdentity, url = URL) =>
  must(messages.respond(query, url, as), 'a response');

test('a replica tells its address, whatever the clocks say', () => {
  const query = messages.createQuery();
  expect(messages.readResponse(query, respond(query, replica))).toEqual({ id: ID, url: URL });
});

test('the response of a learner does not count', () => {
  const query = messages.createQuery();
  expect(messages.readResponse(query, respond(query, learner))).toBeNull();
});

test('a replica responds only to a query for its own authority', () => {
  const query = messages.createQuery();
  const others = [new DiscoveryMessages(foreign.caPem).createQuery(), query.subarray(1)];
  for (const other of [...others, Buffer.alloc(0), Buffer.concat([query, query])])
    expect(messages.respond(other, URL, replica)).toBeNull();
});

test('discovery/signed-addresses: nobody else can name an address', () => {
  const query = messages.createQuery();
  const forgeries = {
    changed: Buffer.from(respond(query, replica).toString().replace('10.1.1.2', '10.1.1.66')),
    replayed: respond(messages.createQuery(), replica),
    worker: respond(query, worker),
    foreign: respond(query, foreign),
    borrowedCertificate: respond(query, { ...replica, keyPem: foreign.keyPem }),
    invalidUrl: respond(query, replica, 'https://[no-host'),
    garbage: Buffer.from('{"url":"","certificate":"AAAA","signature":""}'),
  };
  for (const [name, forgery] of Object.entries(forgeries))
    expect(messages.readResponse(query, forgery), name).toBeNull();
});
