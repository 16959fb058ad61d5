/** `--once`: waits until a service answers, kills a node, and waits for the replacement. */
import { setTimeout as delay } from 'node:timers/promises';
import type { InstanceView } from '../core/model/views/views.ts';
import { dataDirectoryOf, type Edge } from './edge.ts';
import { killNode } from './processes.ts';
import { ask, untilAnswers, untilRunning } from './services.ts';
import type { Steps } from './steps.ts';

const CHECK_MS = 20;

export async function proveOnce(
  edge: Edge,
  name: string,
  steps: Steps,
  signal: AbortSignal,
): Promise<string> {
  const { client, directory } = edge;
  let instances: readonly InstanceView[] = [];
  await steps.step(`waiting for ${name}`, async (report) => {
    instances = await untilRunning(
      client,
      name,
      ({ running, wanted, reason }) =>
        report(`${running} of ${wanted} running${reason && `; ${reason}`}`),
      signal,
    );
    return `${name} is running on ${instances.map(({ node }) => node).join(', ')}`;
  });
  await steps.step(`sending an HTTP request to ${name}`, async () => {
    const answers = await Promise.all(instances.map((instance) => untilAnswers(instance, signal)));
    return `response: "${answers[0]}"${answers.length > 1 ? `, and ${answers.length - 1} more` : ''}`;
  });

  const [victim] = instances;
  if (!victim) throw new Error(`${name} has no instance`);
  await steps.step(`killing ${victim.node}`, async () => {
    await killNode(directory, dataDirectoryOf(directory, victim.node));
    if ((await ask(victim)) !== null)
      throw new Error(`${victim.id} still responds after ${victim.node} was killed`);
    return `killed ${victim.node}, which was running ${victim.id}`;
  });
  const killedMs = performance.now();
  await steps.step(`waiting for the failure to be detected`, async () => {
    await untilNoticed(edge, victim, signal);
    return `${victim.id} is reported as lost`;
  });
  await steps.step('waiting for its replacement', async () => {
    const replacement = await untilReplaced(edge, victim, instances, signal);
    const answer = await untilAnswers(replacement, signal);
    return `replaced on ${replacement.node}: "${answer}"`;
  });
  return `Time from node failure to the replacement's first response: ${((performance.now() - killedMs) / 1000).toFixed(2)} s.`;
}

/**
 * The cluster may replace the instance between two checks. Then the root never shows it as lost.
 */
async function untilNoticed(
  { client }: Edge,
  { id, service, node }: InstanceView,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    const seen = (await client.instances(service)).find((instance) => instance.id === id);
    if (seen?.state !== 'RUNNING' || seen.node !== node) return;
    await delay(CHECK_MS, undefined, { signal });
  }
}

/** Waits for as many instances as before, with a new one and none on the killed node. */
async function untilReplaced(
  { client }: Edge,
  victim: InstanceView,
  before: readonly InstanceView[],
  signal: AbortSignal,
): Promise<InstanceView> {
  for (;;) {
    const running = (await client.instances(victim.service)).filter(
      ({ state, node }) => state === 'RUNNING' && node !== victim.node,
    );
    const replacement = running.find(
      ({ id, node }) => !before.some((instance) => instance.id === id && instance.node === node),
    );
    if (running.length >= before.length && replacement) return replacement;
    await delay(CHECK_MS, undefined, { signal });
  }
}
