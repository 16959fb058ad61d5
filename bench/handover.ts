/**
 * How soon real clients follow a move from one site to another (ADR 0047), and how soon an urgent
 * instance displaces another one (ADR 0035).
 *
 * A root and two sites with one node each, in network namespaces, so it needs root. A client keeps
 * its connection to an instance at the first site, and sends two requests a second. Its link is
 * then delayed by 60 ms in each direction, and the root adds an instance at the second site. The
 * clock runs from the root's decision to move the user until the client has its first response from
 * there, which includes up to 0.5 s until its next request.
 *
 * There are 10 runs with the library in a Node client and a Node server, and 3 with an unchanged
 * Chromium and Python's `http.server` with `handover: close`.
 *
 * Chromium caches an address for 60 s. It has loaded the page only seconds before the move, so this
 * is close to its worst case.
 *
 * The last part measures preemption. It has a root and a site with one node, as real processes. A
 * process reserves the whole node, and a service with a higher priority is applied at the root. The
 * clock runs from that request until the root shows the urgent instance as running. The victim
 * exits as soon as it gets its signal, so a real program adds the time that it needs to stop. For
 * comparison, the same is measured while the node is free.
 */
import { HandoverRig } from '../test/rig/handover.ts';
import { type Bench, type BenchContext, type Figure, figure } from './bench.ts';
import { preemption } from './preemption.ts';

const CLIENTS = [
  { kind: 'library', name: 'client with the library', runs: 10, goalSeconds: 1 },
  { kind: 'chromium', name: 'unchanged Chromium with handover: close', runs: 3, goalSeconds: 75 },
] as const;
const PORT = 8080;
const TIMEOUT_MS = 180_000;

export const handover: Bench = {
  async run(context) {
    const figures: Figure[] = [];
    const rig = await HandoverRig.start({ layout: 'two sites' });
    try {
      for (const client of CLIENTS) figures.push(...(await measureClient(rig, client, context)));
    } finally {
      await rig.close();
    }
    return [...figures, ...(await preemption.run(context))];
  },
};

async function measureClient(
  rig: HandoverRig,
  { goalSeconds, kind, name, runs }: (typeof CLIENTS)[number],
  { isQuick, logProgress }: BenchContext,
): Promise<readonly Figure[]> {
  const seconds: number[] = [];
  let [sent, failed] = [0, 0];
  for (let run = 1; run <= (isQuick ? 1 : runs); run += 1) {
    logProgress(`${name}, run ${run}`);
    const service = `${kind}-${run}`;
    if (kind === 'library') await rig.applyAware(service, PORT);
    else await rig.applyPlain(service, PORT, { handover: 'close' });
    const user = await rig.startUser(kind, service, PORT);
    await rig.slowDown(user);
    const { atMs } = await rig.untilEvent(user, 'are directed', TIMEOUT_MS);
    seconds.push(((await rig.untilServed(user, 'near', TIMEOUT_MS)) - atMs) / 1_000);
    await user.stop();
    sent += user.answers.length;
    failed += user.failures.length;
    await rig.site.remove('root', service);
  }
  return [
    figure(
      { name: `${name}: decision to new instance`, unit: 's', goal: { atMost: goalSeconds } },
      seconds,
    ),
    figure(
      { name: `${name}: failed`, unit: 'requests', goal: { atMost: 0 }, comparison: `of ${sent}` },
      [failed],
    ),
  ];
}
