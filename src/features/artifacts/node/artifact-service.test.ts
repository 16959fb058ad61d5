import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { systemClock } from '../../../adapters/system-clock/clock.ts';
import { Authority, makeAuthority } from '../../../adapters/tls/authority.ts';
import { SecureServer } from '../../../adapters/tls/secure-server.ts';
import { MachineLoop } from '../../../async/machine-loop.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { ChildStreams } from '../../../drivers/orchestrator/child-streams.ts';
import { silentLogger } from '../../../ports/logger.ts';
import { ReplicaEvents } from '../../../server/orchestrator/replica-events.ts';
import { ArtifactService, type ArtifactServiceComponents } from './artifact-service.ts';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'tendril-artifacts-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

function serviceWith(more: Partial<ArtifactServiceComponents>): ArtifactService {
  const clock = systemClock;
  const noParent = () => Promise.reject(new Error('there is no parent'));
  const components = {
    clock,
    loop: new MachineLoop({ clock, logger: silentLogger }),
    events: new ReplicaEvents(),
    logger: silentLogger,
    core: new TestOrchestrator().core,
    streams: new ChildStreams({ clock, newId: () => 'a-stream', request: () => undefined }),
    identity: { replica: { caPem: '', certificatePem: '', keyPem: '' } },
    group: { membership: [], otherVoters: [], replicaNamed: () => null, dialUrl: () => '' },
    driver: { parentConnected: false },
    parent: { url: null, download: noParent, request: noParent },
  };
  return new ArtifactService({ ...components, ...more }, 'r1', directory);
}

test('says that the disk of another voter is full', async () => {
  const authority = new Authority(await makeAuthority(Date.now()));
  const identity = await authority.makeServerIdentity(['127.0.0.1'], Date.now());
  const voter = new SecureServer({
    host: '127.0.0.1',
    port: 0,
    identity,
    onRefused: () => undefined,
    request: (_, response) => {
      const error = { code: 'disk_full', message: 'The disk is full' };
      response.writeHead(507).end(JSON.stringify({ error }));
    },
  });
  await voter.open();
  const url = `https://127.0.0.1:${voter.port}`;
  const service = serviceWith({
    identity: { replica: identity },
    group: {
      membership: [],
      otherVoters: [{ id: 'r2', name: 'r2', url }],
      replicaNamed: () => null,
      dialUrl: (replica) => replica.url,
    },
  });
  const sha256 = createHash('sha256').update('sum').digest('hex');
  const blob = { sha256, bytes: 3, folder: false };
  await service.receive(blob, 0, Buffer.from('sum'), { name: 'ann', maySkip: true });
  expect(await service.copyToMajority('a', [blob])).toMatchObject({ code: 'disk_full' });
  await voter.close();
});

test("a restarted offline site has its copies of the parent's objects", async () => {
  const object = { key: 'prices', sha256: 'ab'.repeat(32), bytes: 3, version: 7, updatedAtMs: 1 };
  const download = () => Promise.reject(new Error('not called in this test'));
  const parent = { url: 'https://root', download, request: async () => object };
  await serviceWith({ driver: { parentConnected: true }, parent }).parentObject('prices');
  const restarted = serviceWith({ parent });
  expect(await restarted.parentObject('prices')).toMatchObject(object);
  await expect(restarted.parentObject('other')).rejects.toMatchObject({ code: 'unavailable' });
  expect(await serviceWith({}).parentObject('other')).toBeNull();
});
