/** The program of a member that gossips over UDP, with the real driver. */

import { systemClock } from '../../src/adapters/system-clock/clock.ts';
import { UdpLink } from '../../src/adapters/udp/udp-link.ts';
import { must } from '../../src/core/base/assert.ts';
import { Prng } from '../../src/core/base/prng.ts';
import type { Verdict } from '../../src/core/swim/contract.ts';
import { type GossipMember, MemberList } from '../../src/core/swim/member-list.ts';
import { GossipDriver } from '../../src/drivers/gossip-driver.ts';
import { EventRecorder } from '../../test/rig/event-recorder.ts';
import { monotonicMs } from '../monotonic-clock.ts';
import { serveParent } from '../subprocess/serve-parent.ts';

export interface GossipMemberSettings {
  readonly name: string;
  readonly port: number;
  readonly members: readonly GossipMember[];
}

export interface VerdictQuery {
  readonly type: Verdict['type'];
  /** Null for `allKnown`. */
  readonly member: string | null;
  readonly afterMs: number;
}

interface TimedVerdict {
  readonly verdict: Verdict;
  readonly atMs: number;
}

export function runGossipMember(): void {
  const verdicts = new EventRecorder<TimedVerdict>();
  serveParent({
    async start({ name, port, members }: GossipMemberSettings) {
      const link = new UdpLink({ onProblem: () => undefined }, { name, host: '0.0.0.0', port });
      const driver = new GossipDriver(
        {
          clock: systemClock,
          random: new Prng(process.pid),
          link,
          onVerdict: (verdict) => verdicts.push({ verdict, atMs: monotonicMs() }),
        },
        {
          name,
          members: new MemberList(members),
          key: { number: 1, secret: new Uint8Array(32) },
        },
      );
      await driver.start();
    },
    /** Resolves with the time of the first such verdict, as soon as there is one. */
    async timeOf({ type, member, afterMs }: VerdictQuery) {
      const [first] = await verdicts.until(
        1,
        ({ verdict, atMs }) =>
          atMs >= afterMs &&
          verdict.type === type &&
          (verdict.type === 'allKnown' || verdict.member === member),
      );
      return must(first, 'a verdict').atMs;
    },
  });
}
