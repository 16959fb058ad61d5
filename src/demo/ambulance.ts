/**
 * `--example ambulance`: an emergency displaces other work, and forms a dedicated micro cloud
 * (constellations, chapter 6; examples/ambulance/).
 */
import type { InstanceView } from '../core/model/views/views.ts';
import { startFreeNodes } from './edge.ts';
import { type DemoExample, type ExampleStage, untilInstances } from './example.ts';
import { ask } from './services.ts';

const AMBULANCES = ['ambulance-1', 'ambulance-2'];

export const ambulance: DemoExample = {
  summary: 'an emergency displaces other work and forms its own cluster',
  sites: [{ cluster: 'hospital', position: '45.5106,9.1870', nodes: ['n1'] }],
  async run(stage) {
    await startFreeNodes(stage.edge, AMBULANCES, stage.signal);
    for (const step of [fillHospital, preempt, formMicroCloud, keepOthersOut, endEmergency]) {
      await step(stage);
      await stage.pause();
    }
  },
  commands: [
    'tendril events    # who displaced whom',
    'tendril apply -f examples/ambulance/triage.yaml    # another emergency',
    'tendril describe service statistics -n city',
  ],
};

async function fillHospital(stage: ExampleStage): Promise<void> {
  stage.say("\n1. On an ordinary day, the city's services fill the hospital's only node.");
  await apply(stage, 'city', '--wait');
}

async function preempt(stage: ExampleStage): Promise<void> {
  stage.say(`
2. There is an accident. Triage has priority 100, and needs capacity at once.
   It displaces one instance of statistics. The records have data, so they stay.`);
  const [before] = await stage.edge.client.instances('records.city');
  await apply(stage, 'triage', '--wait');
  const { reason } = await untilInstances(stage, 'statistics.city', 'one instance waits', (all) =>
    countRunning(all) === 1 ? all.find((one) => one.reason.startsWith('preempted by')) : undefined,
  );
  await untilInstances(stage, 'records.city', 'its instance keeps running', (all) =>
    all.find(({ id, state }) => id === before?.id && state === 'RUNNING'),
  );
  stage.say(`One instance of statistics waits: ${reason.split(';')[0]}`);
}

async function formMicroCloud(stage: ExampleStage): Promise<void> {
  stage.say('\n3. Two ambulances form a cluster, which serves the vital signs of the patient.');
  await apply(stage, 'ambulances', '--wait');
  await apply(stage, 'vitals', '--wait');
  const response = await untilInstances(stage, 'vitals.city', 'it responds', async ([first]) =>
    first ? ((await ask(first)) ?? undefined) : undefined,
  );
  stage.say(`The ambulance responds: ${response}`);
}

async function keepOthersOut(stage: ExampleStage): Promise<void> {
  stage.say("\n4. The ambulances have free capacity, but another team's service cannot use it.");
  await apply(stage, 'adverts');
  const { reason } = await untilInstances(
    stage,
    'adverts',
    'the dedicated cluster refuses it',
    (all) => all.find((one) => one.reason.includes('is dedicated to namespace city')),
  );
  stage.say(`The instance of adverts waits:\n  ${reason}`);
}

async function endEmergency(stage: ExampleStage): Promise<void> {
  const { say, tendril } = stage;
  say('\n5. The emergency is over. The cluster dissolves, and the displaced work returns.');
  await tendril('delete', 'service', 'adverts');
  for (const name of ['triage', 'vitals']) await tendril('delete', 'service', name, '-n', 'city');
  await tendril('delete', 'topology', 'rescue', '-n', 'city');
  await untilInstances(stage, 'statistics.city', 'both instances run', (all) =>
    countRunning(all) === 2 ? all : undefined,
  );
  await tendril('get', 'services', '-n', 'city');
  const pool = await tendril('query');
  if (!AMBULANCES.every((name) => pool.includes(name)))
    throw new Error('the ambulances have not returned to the pool');
}

function apply({ tendril }: ExampleStage, name: string, ...flags: string[]): Promise<string> {
  return tendril('apply', '-f', `examples/ambulance/${name}.yaml`, ...flags);
}

function countRunning(instances: readonly InstanceView[]): number {
  return instances.filter(({ state }) => state === 'RUNNING').length;
}
