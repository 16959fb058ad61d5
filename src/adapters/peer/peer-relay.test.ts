import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { Certificates } from '../../../test/rig/certificates.ts';
import { PeerSite } from '../../../test/rig/peer-site.ts';
import { throughout, until } from '../../../test/rig/until.ts';
import { must } from '../../core/base/assert.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { ReplicaId } from '../../core/raft/membership.ts';
import { systemClock } from '../system-clock/clock.ts';
import { type ChildIdentity, dialReplicaOptions } from '../tls/dial.ts';
import { openPeerWebSocket } from './peer-dial.ts';
import { PeerRelay, requestStream } from './peer-relay.ts';
import type { WebSocketPeerLink } from './web-socket-peer-link.ts';

const IDS = ['r1', 'r2', 'r3'];
/** In the tests of several relays, only adjacent replicas of this list reach each other. */
const CHAIN = ['r1', 'r3', 'r4', 'r5', 'r2'];

describe('peer links through relays', () => {
  const identities = new Map<string, ChildIdentity>();
  let site: PeerSite;
  const links: WebSocketPeerLink[] = [];

  beforeAll(async () => {
    const certificates = await Certificates.make();
    for (const id of CHAIN)
      identities.set(id, await certificates.replicaIdentity(`node-${id}`, id));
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
  const converse = (from: ReturnType<typeof start>, to: ReturnType<typeof start>, text: string) => {
    let resendAtMs = 0;
    const hasArrived = () => {
      // A large frame with every poll would congest the relays on a busy machine.
      if (performance.now() >= resendAtMs) {
        from.link.send('r2', Buffer.from(text));
        resendAtMs = performance.now() + 1_000;
      }
      return to.heard.all.includes(`r1 says ${text}`);
    };
    return until(`${text.slice(0, 20)} arrives`, hasArrived, 10_000);
  };
  /** Asks r3 for a stream to `to`, with the certificate of `from`. */
  const ask = (from: ReplicaId, to: ReplicaId) => {
    const tls = dialReplicaOptions(site.identityOf(from), 'r3');
    return requestStream({ url: `https://127.0.0.1:${site.portOf('r3')}`, tls }, to);
  };

  it('peer-dial/relay-fallback: connects two replicas until the direct way works again', async () => {
    const [a, b] = [start('r1'), start('r2'), start('r3')];
    await Promise.all([a.until('connected r2'), b.until('connected r1')]);
    expect([...a.link.relays, ...b.link.relays]).toEqual([
      ['r2', ['r3']],
      ['r1', ['r3']],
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

  it('connects the ends of a chain, whichever side of each hop can dial', async () => {
    for (const [at, a] of CHAIN.entries())
      for (const b of CHAIN.slice(at + 2)) for (const wire of site.between(a, b)) wire.refuse();
    // Neither end can dial its neighbour, and r4 cannot dial either of its neighbours.
    for (const from of ['r1', 'r4', 'r2'])
      for (const to of ['r3', 'r5']) site.wire(from, to).refuse();
    const [a, b] = [start('r1', { peers: CHAIN }), start('r2', { peers: CHAIN })];
    for (const id of CHAIN.slice(1, -1)) start(id, { peers: CHAIN });
    await until('r1 reaches r2', () => a.link.relays.has('r2'), 20_000);
    await converse(a, b, 'hello'.repeat(100_000));
    // On a busy machine, a link of this rig can time out at any moment, and is then dialled again.
    const pathOf = ({ link }: typeof a, to: ReplicaId) =>
      until(`a path to ${to}`, () => link.relays.get(to), 10_000);
    expect(await pathOf(a, 'r2')).toEqual(['r3', 'r4', 'r5']);
    expect(await pathOf(b, 'r1')).toEqual(['r5', 'r4', 'r3']);
    (await until('a stream to r2', () => a.link.openRelayed('r2'), 10_000)).destroy();
    (await until('a stream to r1', () => b.link.openRelayed('r1'), 10_000)).destroy();
    await pathOf(a, 'r2');

    a.link.setPeers(site.membership('r1', ['r1', 'r2', 'r3', 'r5']));
    expect([...a.link.relays], 'links through a removed replica').toEqual([]);
  }, 60_000);

  it('routes/only-established: an idle full mesh sends nothing', async () => {
    const peers = ['r3', 'r4', 'r5'];
    const replicas = peers.map((id) => start(id, { peers }));
    for (const { heard } of replicas) await heard.until(2, (text) => text.startsWith('connected'));
    const wires = [site.between('r3', 'r4'), site.between('r3', 'r5'), site.between('r4', 'r5')];
    const bytes = () => wires.flat().reduce((sum, wire) => sum + wire.bytes, 0);
    // The last announcement is followed by one ping, so the silence may take a few attempts.
    const isSilent = () => {
      const before = bytes();
      return throughout('silence', () => bytes() === before, 1_100).then(
        () => true,
        () => false,
      );
    };
    await until('the links are silent', isSilent, 10_000);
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
    const openStream = () => requestStream({ url: must(relay, 'r1').url, tls: tls('r1') }, 'r3');
    const init = { to: must(to, 'r3'), path: ['r1'], openStream, number: 1, tls };
    const [error] = await once(openPeerWebSocket(init), 'error');
    expect(String(error)).toContain('the peer is replica r1, but replica r3 was expected');
  });

  it('serves members only, and leads only to replicas with a direct link', async () => {
    const c = start('r3', { peers: ['r2', 'r3'] });
    await expect(ask('r1', 'r2')).rejects.toThrow('403');
    c.link.setPeers(site.membership('r3', IDS));
    for (const to of ['r2', 'r2,r4', 'r9', '']) await expect(ask('r1', to)).rejects.toThrow('502');
    start('r2');
    await c.until('connected r2');
    (await ask('r1', 'r2')).destroy();
  });

  it('routes/no-loops: refuses a path that visits a replica twice', async () => {
    start('r3');
    for (const hops of ['r3', 'r1', 'r2,r3,r4', 'r2,r4,r2', 'R2'])
      await expect(ask('r1', hops)).rejects.toThrow('400');
  });

  it('opens a limited number of streams, and takes each only from the replica that was asked', async () => {
    const findNeighbour = () => ({ url: '', askToDialBack: () => undefined });
    const components = { clock: systemClock, tls: () => ({}), serve: () => undefined };
    const relay = new PeerRelay({ ...components, findNeighbour }, 'r3');
    const refused: string[] = [];
    const refuse = (code: string) => refused.push(code);
    const open = (diallers = ['r2']) => {
      const opened = relay.open(['r2']);
      for (const from of diallers)
        relay.handle(
          { path: '/peer/?back', socket: new PassThrough(), head: Buffer.alloc(0), refuse },
          from,
        );
      return opened;
    };
    const toOther = relay.open(['r1']);
    const first = await open(['r2', 'r2']);
    expect(refused).toEqual(['not_found']);
    await Promise.all([toOther, open(['r1', 'r2'])]);
    for (let count = 3; count < limits.relayedPeerStreams; count += 1) await open();
    await expect(open()).rejects.toMatchObject({ code: 'limit_reached' });
    await once(first.destroy(), 'close');
    await open();
  });
});
