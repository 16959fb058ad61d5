import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { Certificates } from '../../../test/rig/certificates.ts';
import { PeerSite } from '../../../test/rig/peer-site.ts';
import { until } from '../../../test/rig/until.ts';
import { must } from '../../core/base/assert.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { ReplicaId } from '../../core/raft/membership.ts';
import { type ChildIdentity, dialReplicaOptions } from '../tls/dial.ts';
import { openPeerWebSocket } from './peer-dial.ts';
import { openRelayed, PeerRelay } from './peer-relay.ts';
import type { WebSocketPeerLink } from './web-socket-peer-link.ts';

const IDS = ['r1', 'r2', 'r3'];

describe('peer links through a relay', () => {
  const identities = new Map<string, ChildIdentity>();
  let site: PeerSite;
  const links: WebSocketPeerLink[] = [];

  beforeAll(async () => {
    const certificates = await Certificates.make();
    for (const id of IDS) identities.set(id, await certificates.replicaIdentity(`node-${id}`, id));
  });
  beforeEach(async () => {
    site = await PeerSite.open(identities, 500);
    for (const wire of site.between('r1', 'r2')) wire.refuse();
  });
  afterEach(async () => {
    await Promise.all(links.splice(0).map((link) => link.close()));
    await site.close();
  });

  const start = (id: ReplicaId, { isReachable = true, peers = IDS } = {}) => {
    const { heard, link } = site.open(id, peers, { isReachable });
    links.push(link);
    return { link, heard, until: (text: string) => heard.until(1, (one) => one === text) };
  };
  /** Resolves when a frame arrives. One may be lost: if both have dialled, one connection ends. */
  const converse = (from: ReturnType<typeof start>, to: ReturnType<typeof start>, text: string) =>
    until(
      `${text} arrives`,
      () => {
        from.link.send('r2', Buffer.from(text));
        return to.heard.all.includes(`r1 says ${text}`);
      },
      10_000,
    );
  /** Asks r3 for a stream to `to`, with the certificate of `from`. */
  const ask = (from: ReplicaId, to: ReplicaId) => {
    const tls = dialReplicaOptions(site.identityOf(from), 'r3');
    return openRelayed({ url: `https://127.0.0.1:${site.portOf('r3')}`, tls }, to);
  };

  it('peer-dial/relay-fallback: connects two replicas until the direct way works again', async () => {
    const [a, b] = [start('r1'), start('r2'), start('r3')];
    await Promise.all([a.until('connected r2'), b.until('connected r1')]);
    expect([...a.link.relays, ...b.link.relays]).toEqual([
      ['r2', 'r3'],
      ['r1', 'r3'],
    ]);
    await converse(a, b, 'hello');

    for (const wire of site.between('r1', 'r2')) wire.heal();
    await until('the link is direct', () => a.link.relays.size + b.link.relays.size === 0, 10_000);
    await converse(a, b, 'direct');
  });

  it('connects two replicas that can only dial', async () => {
    const [a, b] = ['r1', 'r2'].map((id) => start(id, { isReachable: false }));
    start('r3');
    await converse(must(a, 'r1'), must(b, 'r2'), 'hello');
  });

  it('a relay that answers itself is found out', async () => {
    // Only r1 can dial. So it connects to the address of r3, and does not ask r3 to dial back.
    const { link, until: connected } = start('r1', { isReachable: false });
    start('r3');
    await connected('connected r3');
    const [relay, to] = site
      .membership('r1', ['r1', 'r3'])
      .map((one) => ({ ...one, url: `https://127.0.0.1:${site.portOf('r1')}` }));
    link.setPeers([must(to, 'r3'), ...site.membership('r1', ['r2'])]);
    const tls = (peer: ReplicaId) => dialReplicaOptions(site.identityOf('r2'), peer);
    const init = { to: must(to, 'r3'), relay: must(relay, 'r1'), number: 1, tls };
    const [error] = await once(openPeerWebSocket(init), 'error');
    expect(String(error)).toContain('the peer is replica r1, but replica r3 was expected');
  });

  it('serves members only, and leads only to replicas with a direct link', async () => {
    const c = start('r3', { peers: ['r2', 'r3'] });
    await expect(ask('r1', 'r2')).rejects.toThrow('403');
    c.link.setPeers(site.membership('r3', IDS));
    for (const to of ['r2', 'r3', 'r9']) await expect(ask('r1', to)).rejects.toThrow('502');
    start('r2');
    await c.until('connected r2');
    (await ask('r1', 'r2')).destroy();
  });

  it('passes on a limited number of connections', async () => {
    const relay = new PeerRelay();
    const refused: string[] = [];
    const ask = () => {
      const socket = new PassThrough();
      const refuse = (code: string) => refused.push(code);
      const request = { path: '', socket, head: Buffer.alloc(0), refuse };
      relay.waitFor(request, 'r1', 'r2', () => undefined);
      return socket;
    };
    const sockets = Array.from({ length: limits.relayedPeerLinks }, ask);
    expect(refused).toEqual([]);
    ask();
    expect(refused).toEqual(['limit_reached']);
    const [first] = sockets;
    first?.destroy();
    await once(must(first, 'a socket'), 'close');
    ask();
    expect(refused).toHaveLength(1);
  });
});
