/** The work of a step grows at most quadratically with an application's size (ADR 0012). */
import { expect, onTestFinished, test } from 'vitest';
import { Orchestrator } from '../../src/core/orchestrator/orchestrator.ts';
import { OrchestratorState } from '../../src/core/orchestrator/state/state.ts';
import { closeWindows, WaveFleet } from './wave-fleet.ts';

/** Counts the records that each step looks up, because a duration would depend on the machine. */
function countLookups() {
  const counts = { current: 0, most: 0 };
  const { prototype: state } = OrchestratorState;
  const { assignmentOf, instancesOf, instancesOn, servicesOfApplication, specOf } = state;
  const lookups = { assignmentOf, instancesOf, instancesOn, servicesOfApplication, specOf };
  const { step } = Orchestrator.prototype;
  for (const [name, lookUp] of Object.entries(lookups))
    Reflect.set(state, name, function (this: OrchestratorState, subject: unknown) {
      const found: unknown = Reflect.apply(lookUp, this, [subject]);
      counts.current += Array.isArray(found) ? found.length : 1;
      return found;
    });
  Orchestrator.prototype.step = function (...input) {
    counts.current = 0;
    const effects = step.apply(this, input);
    counts.most = Math.max(counts.most, counts.current);
    return effects;
  };
  onTestFinished(() => {
    Object.assign(state, lookups);
    Orchestrator.prototype.step = step;
  });
  return counts;
}

/** Holds, switches and rolls back an application whose members depend on all earlier ones. */
async function updateApplication(size: number, site: string, common: object): Promise<void> {
  const resources = { cpu: 0.01, memory: '1Mi' };
  const fleet = await WaveFleet.start([site], { resources, ...common });
  const names = ['db', ...Array.from({ length: size - 1 }, (_, at) => `s${at}`)];
  for (const [at, name] of names.entries())
    fleet.own[name] = { dependsOn: names.slice(0, at).map((service) => ({ service })) };
  if ('replicas' in common) fleet.own.db = { replicas: 1 };
  await fleet.release('1', 8, names);
  await closeWindows(fleet, [site], 60);
  await fleet.release('2', 2, names);
  await fleet.steer('expedite', 12);
  await fleet.declare(site);
  await fleet.release('bad', 12, names);
  expect(new Set(fleet.versionsAt(site).split(' '))).toEqual(new Set('2'));
}

test.each([
  ['a', {}],
  ['root', { replicas: 2, update: { provenAfter: '2s', maxFailures: 2, maxLock: '1m' } }],
])('twice as many members at %s cause at most four times the work', async (site, common) => {
  const counts = countLookups();
  await updateApplication(8, site, common);
  const ofSmall = counts.most;
  await updateApplication(16, site, common);
  expect(counts.most / ofSmall).toBeGreaterThan(1);
  expect(counts.most / ofSmall).toBeLessThan(4.2);
});
