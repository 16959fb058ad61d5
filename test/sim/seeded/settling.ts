import { Prng, pick } from '../../../src/core/base/prng.ts';
import type { ClientRequest } from '../../../src/core/model/requests.ts';
import { web } from '../../../src/core/orchestrator/testing/site.ts';
import type { Print } from '../../../src/core/raft/testing/digest.ts';
import { applicationRequest } from '../../../src/services/applications/core/testing/manifests.ts';
import { TestTree } from '../../../src/services/sites/core/testing/tree.ts';

export const AT_ULM = { replicas: 1, placement: { cluster: 'ulm' } };
export const VOLUME = { volumes: [{ name: 'data', path: 'data' }] };
export const APPROVED = { waves: [{ name: 'all', approval: 'manual' }] };
export const SERVICE = { kind: 'Service', name: 'web' } as const;
export const APPLICATION = { kind: 'Application', name: 'shop' } as const;

/** A request, or the milliseconds to wait. */
export type SettlingStep = ClientRequest | number;

/** Runs the steps at a root that has a node, a site and a region. Returns the outcome. */
export function play(steps: readonly SettlingStep[]) {
  const tree = new TestTree();
  const { root } = tree;
  root.node('own');
  tree.add('south', 'region');
  for (const path of ['south/graz', 'ulm']) tree.add(path);
  for (const step of [3_000, ...steps, 3_000])
    if (typeof step !== 'number') root.request(step);
    else
      for (let ms = 0; ms < step; ms += 500) {
        root.converge('own');
        tree.pass(500);
      }
  return { ...root.answers.at(-1), instances: [...root.core.state.instances.values()] };
}

function drawSteps(seed: number): SettlingStep[] {
  const random = new Prng(seed);
  const any = <const T>(...items: T[]) => pick(random, items);
  const target = pick(random, [SERVICE, APPLICATION]);
  const { kind, name } = target;
  const apply = () => {
    const replicas = pick(random, [1, 2, 'per-site', 'per-site', 'per-node']);
    const rollout = typeof replicas === 'string' ? any(undefined, APPROVED) : undefined;
    const drawSpec = () => ({
      replicas,
      env: { VERSION: any('1', '2', '3') },
      update: { provenAfter: '1s', strategy: any('rolling', 'rolling', 'recreate') },
      ...any<object>({}, VOLUME),
      ...any<object>({}, { placement: AT_ULM.placement }, { resources: { cpu: '600m' } }),
    });
    if (kind === 'Service') return web({ ...drawSpec(), rollout });
    const members = any<string[]>(['db'], ['till'], ['db', 'till']).map((one) => [one, drawSpec()]);
    return applicationRequest(name, Object.fromEntries(members), false, rollout);
  };
  const site = () => any('root', 'ulm', 'south', 'south/graz');
  const draws: (() => SettlingStep)[] = [
    apply,
    apply,
    () => any(500, 1_000, 4_000),
    () => ({ type: `rollback${kind}`, name, to: any(1, 2, 3) }),
    () => ({ type: `${any('restart', 'stop', 'start')}${kind}`, name }),
    () => ({ type: 'steerRollout', ...target, action: any('pause', 'resume', 'promote', 'abort') }),
    () => ({ type: 'pinSite', ...target, site: site(), version: any(1, 2, 3) }),
    () => ({ type: 'migrateInstance', instance: `web-${any(1, 2, 3, 4)}` }),
    () => ({ type: 'unpinSite', ...target, site: site() }),
  ];
  return Array.from({ length: 40 }, () => pick(random, draws)());
}

export async function runSettlingSeed(seed: number, print: Print) {
  const steps = drawSteps(seed);
  for (const step of steps) print?.(JSON.stringify(step));
  return { instances: play(steps).instances.length };
}
