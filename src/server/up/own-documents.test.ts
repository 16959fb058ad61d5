import { createPrivateKey, X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { Authority, makeAuthority } from '../../adapters/tls/authority.ts';
import { makeCertificateRequest, makeKey } from '../../adapters/tls/certificate-request.ts';
import type { Store } from '../../ports/store.ts';
import {
  CERTIFICATE,
  KEY,
  PARENT_CA,
  restoreOwnDocuments,
  updateOwnSpares,
} from './own-documents.ts';

async function createJoinedNode() {
  const authority = new Authority(await makeAuthority(0));
  const keyPem = await makeKey();
  const request = { csrPem: makeCertificateRequest(keyPem, 'box'), name: 'box', nowMs: 0 };
  const files = new Map([
    [KEY, keyPem],
    [PARENT_CA, authority.caPem],
    [CERTIFICATE, await authority.signChild({ ...request, kind: 'node' })],
  ]);
  const store: Store = {
    read: async (name) => (files.has(name) ? Buffer.from(files.get(name) ?? '') : null),
    write: async (name, content) => void files.set(name, Buffer.from(content).toString()),
    remove: async (name) => void files.delete(name),
  };
  await updateOwnSpares(store);
  return { files, store };
}

/** Flips a bit in the key or in the signed part, so that the document still parses. */
function flipBit(pem: string): string {
  const [first, ...lines] = pem.trim().split('\n');
  const bytes = Buffer.from(lines.slice(0, -1).join(''), 'base64');
  const at = pem.includes('PRIVATE') ? 50 : 20;
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  const damaged = `${first}\n${bytes.toString('base64')}\n${lines.at(-1)}\n`;
  expect(
    pem.includes('PRIVATE') ? createPrivateKey(damaged) : new X509Certificate(damaged),
  ).toBeDefined();
  return damaged;
}

test.each([[KEY], [CERTIFICATE], [PARENT_CA], [PARENT_CA, CERTIFICATE]])(
  'a flipped bit in %s is repaired, and never reaches the spare',
  async (...names) => {
    const { files, store } = await createJoinedNode();
    const good = names.map((name) => files.get(name));
    for (const name of names) files.set(name, flipBit(files.get(name) ?? ''));
    await updateOwnSpares(store);
    expect(await restoreOwnDocuments(store)).toEqual(names);
    expect(names.map((name) => files.get(name))).toEqual(good);
  },
);
