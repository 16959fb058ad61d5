/** Replicas in a network of any shape find every path, also after crashes (ADR 0011). */
import { expect } from 'vitest';
import { chance, Prng, pick } from '../../../src/core/base/prng.ts';
import { VirtualClock } from '../../../src/sim/memory/clock.ts';
import { PeerNetwork } from '../../../src/sim/memory/peer-link.ts';

const SETTLE_MS = 120_000;

/** `hasWire` decides whether the replicas at two positions reach each other directly. */
export function startReplicas(
  count: number,
  random: Prng,
  hasWire: (a: number, b: number) => boolean,
) {
  const clock = new VirtualClock();
  const network = new PeerNetwork(
    { clock, random },
    { latencyMs: 2, jitterMs: 20, silenceMs: 3_000 },
  );
  const ids = Array.from({ length: count }, (_, at) => `r${at}`);
  for (let a = 0; a < count; a += 1)
    for (let b = a + 1; b < count; b += 1) if (!hasWire(a, b)) network.sever(`r${a}`, `r${b}`);
  /** Each running replica's peers, including itself. */
  const running = new Map<string, Set<string>>();
  const toggle = (id: string): void => {
    if (running.delete(id)) {
      network.crash(id);
      return;
    }
    const peers = new Set([id]);
    running.set(id, peers);
    const link = network.link(id);
    link.setPeers(ids.map((each) => ({ id: each, name: each, url: '', role: 'voter' })));
    link.open({
      connected: (peer) => peers.add(peer),
      disconnected: (peer) => peers.delete(peer),
      received: () => undefined,
    });
  };
  const expectAllPathsFound = (context: string): void => {
    clock.advance(SETTLE_MS);
    for (const [id, peers] of running) {
      const reachable = new Set([id]);
      for (const from of reachable)
        for (const to of running.keys()) if (!network.wire(from, to).isSevered) reachable.add(to);
      expect([...peers].sort(), `${context}: ${id}`).toEqual([...reachable].sort());
    }
  };
  for (const id of ids) toggle(id);
  return { clock, ids, toggle, expectAllPathsFound };
}

export async function runReplicaRoutesSeed(seed: number) {
  const random = new Prng(seed);
  const group = startReplicas(9, random, () => chance(random, 0.35));
  for (let round = 1; round <= 4; round += 1) {
    group.expectAllPathsFound(`round ${round}`);
    for (let fault = 0; fault < 3; fault += 1) {
      group.toggle(pick(random, group.ids.slice(0, 4)));
      group.clock.advance(random.next() * 3_000);
    }
  }
  return {};
}
