/**
 * Protocol versions side by side (ADR 0005). Version 0 stands for a program that knows nothing of
 * version 1. test/compatibility runs two real versions.
 */
import { expect, test } from 'vitest';
import { PROTOCOL_VERSION, sinceOfSpec } from '../../model/protocol-version.ts';
import type { ClientRequest } from '../../model/requests.ts';
import { readSpec } from '../../model/spec/stored-spec.ts';
import { sinceOfRequest } from '../requests/requests.ts';
import { apply } from '../state/apply.ts';
import { TestOrchestrator, web } from '../testing/site.ts';

const CONFIG = {
  type: 'applyResource',
  kind: 'Config',
  name: 'settings',
  labels: {},
  spec: { data: { LEVEL: 'info' } },
} as const;

const REPLICA = { id: 'b', name: 'b', url: 'https://b:1', publicKeyFingerprint: 'b' } as const;

function addReplica(site: TestOrchestrator): void {
  site.request({
    type: 'createToken',
    id: 'v',
    secretHash: 'h',
    role: 'voter',
    expiresAtMs: null,
    uses: null,
  });
  site.request({
    ...REPLICA,
    type: 'registerReplica',
    role: 'voter',
    works: false,
    tokenId: 'v',
    secretHash: 'h',
  });
}

function announce(site: TestOrchestrator, protocol: number): void {
  const request = { type: 'moveReplica', id: 'b', url: REPLICA.url, protocol } as const;
  apply(site.core.state, { atMs: 0, command: { type: 'request', request } });
}

test('an instance goes only to a node with the protocol version of its spec', () => {
  const site = new TestOrchestrator();
  site.protocol = 0;
  site.node('old');
  site.request(web({ replicas: 1 }));
  expect(site.view('web-1').reason).toBe('old has protocol version 0, needs 1');
  site.protocol = PROTOCOL_VERSION + 1;
  site.node('new');
  site.step({ type: 'timePassed' });
  expect(site.view('web-1').child).toBe('new');
});

test.each<ClientRequest>([CONFIG, web(), { type: 'deleteObjects', pattern: '*' }])(
  '$type is refused until all replicas can apply it',
  (request) => {
    const site = new TestOrchestrator();
    addReplica(site);
    announce(site, 0);
    const { length } = site.entries;
    expect(site.request(request)).toMatchObject({
      error: { code: 'upgrade_needed', what: 'protocol version 1 is not supported by b' },
    });
    expect(site.entries).toHaveLength(length);
    announce(site, 1);
    site.request(request);
    expect(site.entries.length).toBeGreaterThan(length);
  },
);

test.each([
  [undefined, 1],
  [true, 2],
])('storage with cache: %s needs version %i', (cache, since) => {
  const container = { runtime: 'container', image: 'db' };
  const mounts = [{ source: '/srv/db', target: '/db', cache }];
  for (const spec of [
    { ...container, volumes: [{ name: 'data', path: '/data', cache }] },
    { ...container, mounts },
    { variants: [{ ...container, mounts }] },
  ])
    expect(sinceOfSpec(readSpec(spec))).toBe(since);
});

test('a kind or a request without a version does not pass the gate', () => {
  expect(() => sinceOfRequest({ ...CONFIG, kind: 'newKind' })).toThrow('newKind');
  expect(() => sinceOfRequest({ type: 'newRequest' } as unknown as ClientRequest)).toThrow();
});

test('a cluster announces the lowest version of its replicas, and each change of it', () => {
  const site = new TestOrchestrator({ protocol: 3 });
  addReplica(site);
  const reconnects = () => {
    site.nowMs += 500;
    const effects = site.core.step(site.nowMs, { type: 'timePassed' });
    return effects.some(({ type }) => type === 'restartUplink');
  };
  const hello = (session: string) => {
    site.step({ type: 'uplinkOpened', session });
    return site.saidToParent.findLast(({ type }) => type === 'hello');
  };
  expect(hello('first')).toMatchObject({ protocol: 2 }); // b has not announced its version yet
  for (const [ofReplica, protocol] of [
    [4, 3],
    [2, 2],
  ] as const) {
    expect(reconnects()).toBe(false);
    announce(site, ofReplica);
    expect(reconnects()).toBe(true);
    expect(hello(`s${protocol}`)).toMatchObject({ protocol });
  }
});

test('a site that gains a replica keeps its link and its protocol version', () => {
  const site = new TestOrchestrator();
  site.step({ type: 'uplinkOpened', session: 'first' });
  addReplica(site);
  const effects = site.core.step(site.nowMs + 500, { type: 'timePassed' });
  expect(effects.map(({ type }) => type)).not.toContain('restartUplink');
});

test('upgrade/trial-writes-compatible: a replica on trial writes and announces only what its predecessor knows', () => {
  const site = new TestOrchestrator({ protocol: 0 });
  expect(site.request(web())).toMatchObject({
    error: { code: 'upgrade_needed', what: 'protocol version 1 is not supported by site' },
  });
  site.step({ type: 'uplinkOpened', session: 's1' });
  expect(site.saidToParent[0]).toMatchObject({ type: 'hello', protocol: 0 });
});
