/**
 * `--example consensus`: each request makes its gateway the leader (Messina, section 4), and tasks
 * continue after the loss of a replica (examples/consensus/).
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { DecisionRecord } from '../core/model/views/decisions.ts';
import type { GroupView } from '../core/model/views/replicas.ts';
import { RunClient } from '../features/tasks/cli/run-client.ts';
import { dataDirectoryOf, startVoters } from './edge.ts';
import { type DemoExample, type ExampleStage, untilInstances } from './example.ts';
import { ROOT } from './plan.ts';
import { killNode } from './processes.ts';

const [SECOND, THIRD] = ['gateway-2', 'gateway-3'];
const GATEWAYS = [ROOT, SECOND, THIRD];
const CHECK_MS = 100;
const WAIT_MS = 20_000;
const MORE_RUNS = 5;

export const consensus: DemoExample = {
  summary: 'each request elects its gateway; tasks outlive a replica',
  sites: [],
  orchestratorFlags: ['--leadership', 'on-demand'],
  async run(stage) {
    await startVoters(stage.edge, [SECOND, THIRD], stage.signal);
    for (const step of [showGateways, electEach, killLeader]) {
      await step(stage);
      await stage.pause();
    }
  },
  commands: [
    `tendril --context ${SECOND} scale analytics 2    # another election`,
    'tendril decisions show 3    # the votes and the candidates',
    'tendril get replicas',
  ],
};

async function showGateways(stage: ExampleStage): Promise<void> {
  stage.say('\n1. Three gateways share a log. While there is nothing to decide, none leads.');
  await untilGroup(stage, ({ paused, replicas }) => {
    const voters = replicas.filter(({ role }) => role === 'voter');
    return paused && voters.length === GATEWAYS.length;
  });
  await stage.tendril('get', 'nodes');
}

async function electEach(stage: ExampleStage): Promise<void> {
  const { edge, say, tendril } = stage;
  say(`
2. Each gateway receives a request, and calls an election. The votes carry the
   loads, and the winner chooses the least busy node, by load and reservations.
   These three nodes share one machine, so mainly their reservations differ.`);
  for (const [at, gateway] of GATEWAYS.entries()) {
    await untilGroup(stage, ({ paused }) => paused);
    say('');
    const scale = ['scale', 'analytics', String(at + 1)];
    const request = at === 0 ? ['apply', '-f', 'examples/consensus/work.yaml'] : scale;
    await tendril('--context', gateway, ...request);
    await untilRunning(stage, at + 1);
    for (const record of await edge.client.decisions(1)) say(describeElection(record, gateway));
  }
}

function describeElection(record: DecisionRecord, gateway: string): string {
  const { choice, instance, leader, seen, term, votes } = record;
  const percent = (fraction: number) => `${Math.round(fraction * 100)} %`.padStart(5);
  const rows = GATEWAYS.map((name) => {
    const vote = votes.find(({ voter }) => voter === name);
    const candidate = seen?.candidates.find((one) => one.name === name);
    const voted = vote ? `voted, load ${percent(vote.load)}` : 'its vote came too late';
    const busy = candidate ? `${percent(candidate.load)} busy with the instance` : '';
    return `    ${name.padEnd(12)}${voted.padEnd(24)}${busy}`.trimEnd();
  });
  const forwarded = leader === gateway ? '' : `, and ${gateway} forwards the request`;
  const header = `  term ${term}: ${leader} is elected${forwarded}`;
  return [header, ...rows, `  ${instance} runs on ${choice}`].join('\n');
}

async function killLeader(stage: ExampleStage): Promise<void> {
  const { edge, say, tendril } = stage;
  say(`\n3. ${THIRD} leads, accepts a task, and loses power. The other two go on.
   Its node is cordoned first, because a run on a lost node waits for a minute.`);
  await untilGroup(stage, ({ paused }) => paused);
  await tendril('--context', THIRD, 'node', 'cordon', THIRD);
  const first = await tendril('--context', THIRD, 'task', 'submit', 'report');
  await killNode(edge.directory, dataDirectoryOf(edge.directory, THIRD));
  say(`Killed ${THIRD}. Submitting ${MORE_RUNS} more runs to ${ROOT}.`);
  const runs = new RunClient(edge.client.transport);
  const ids = Array.from({ length: MORE_RUNS }, (_, at) => `report-${at + 2}`);
  await runs.submit(ids.map((id) => ({ id, name: 'report' })));
  await Promise.all(
    [first.trim(), ...ids].map(async (id) => {
      let run = await runs.get(id, WAIT_MS);
      while (run.endedAtMs === null) run = await runs.get(id, WAIT_MS);
      const [part] = run.parts;
      if (part?.state !== 'SUCCEEDED') throw new Error(`${id} has failed: ${part?.reason}`);
      say(`  ${id} succeeded on ${part.node}`);
    }),
  );
  const nodes = await untilRunning(stage, GATEWAYS.length, THIRD);
  say(`The instances of analytics now run on ${nodes.join(', ')}.`);
  await tendril('decisions', 'verify');
}

/** Resolves with the nodes of the instances. */
function untilRunning(stage: ExampleStage, count: number, except = ''): Promise<string[]> {
  return untilInstances(stage, 'analytics', `${count} instances run`, (all) => {
    const running = all.filter(({ node, state }) => state === 'RUNNING' && node !== except);
    return running.length === count ? running.map(({ node }) => node).sort() : undefined;
  });
}

async function untilGroup(
  { edge, signal }: ExampleStage,
  isReady: (group: GroupView) => boolean,
): Promise<void> {
  while (!isReady(await edge.client.group())) await delay(CHECK_MS, undefined, { signal });
}
