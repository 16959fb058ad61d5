import { describe, expect, it } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { rolloutPolicySchema } from '../../../core/model/rollouts/policy.ts';
import { Fleet } from '../../values/core/testing/fleet.ts';
import { assignWaves, judgeWave } from './waves.ts';

const policyOf = (waves: readonly object[]) =>
  rolloutPolicySchema.parse({ waves: waves.map((wave, at) => ({ name: `w${at}`, ...wave })) });
const LABELS = new Map([...'dcba'].map((name) => [name, { ring: name === 'c' ? 'test' : 'shop' }]));

it.each([
  ['left out', [{ sites: 'ring=test' }], ['w0 c', 'remaining a,b,d']],
  ['selected twice', [{}, { sites: 'ring=test' }], ['w0 a,b,c,d', 'w1 ']],
  ['in shares', [{ share: '1%' }, { share: '50%' }], ['w0 a', 'w1 b,c', 'remaining d']],
])('sites that are %s get exactly one wave', (_, waves, expected) => {
  const assigned = assignWaves(policyOf(waves), LABELS);
  expect(assigned.map(({ sites, wave }) => `${wave.name} ${sites}`)).toEqual(expected);
});

it('a share does not shrink when earlier waves have been released', () => {
  const [wave] = assignWaves(policyOf([{ share: '50%' }]), LABELS, new Set('ab'));
  expect(wave?.sites).toEqual(['c', 'd']);
});

it.each([
  [{}, { unavailable: 2 }, 'pending'],
  [{}, { succeeded: 1, unavailable: 2 }, 'succeeded'],
  [{}, { succeeded: 1, pending: 1 }, 'pending'],
  [{ minSuccessful: 5 }, { succeeded: 2 }, 'succeeded'],
  [{ maxFailed: '10%' }, { succeeded: 9, failed: 1 }, 'succeeded'],
  [{ maxFailed: '10%' }, { succeeded: 8, failed: 1 }, 'failed'],
  [{ maxFailed: '100%' }, { failed: 2 }, 'failed'],
])('the wave %j with %j is %s', (fields, counts, verdict) => {
  const tally = { succeeded: 0, failed: 0, pending: 0, unavailable: 0, ...counts };
  expect(judgeWave(must(policyOf([fields]).waves[0], 'a wave'), tally)).toBe(verdict);
});

describe('the field rollout', () => {
  const rollout = { waves: [{ name: 'test', share: '50%' }] };
  const member = (name: string, fields = {}) => ({
    apiVersion: 'tendril/v1',
    kind: 'Service',
    metadata: { name },
    spec: { runtime: 'process', command: ['serve'], replicas: 'per-site', ...fields },
  });

  it('is refused where it cannot apply', () => {
    const fleet = new Fleet();
    expect(() => fleet.pos({ rollout, replicas: 2 })).toThrow('set replicas to per-site');
    expect(() => fleet.pos({ rollout, update: { strategy: 'canary' } })).toThrow('canary');
    const counted = { rollout, resources: [member('db', { replicas: 1 })] };
    expect(() => fleet.apply('Application', 'shop', counted)).toThrow('set replicas to per-site');
    const mixed = { resources: [member('db', { rollout }), member('till')] };
    expect(fleet.apply('Application', 'shop', mixed)).toContain('differ in rollout');
  });

  it('holds a single service, even if a broken site has kept its first version open', () => {
    const fleet = new Fleet('graz', 'ulm');
    fleet.broken.add('graz');
    fleet.pos({});
    fleet.run();
    fleet.broken.add('ulm'); // or this stand-in would report that it runs the held version
    fleet.pos({ rollout, env: { VERSION: '2' } });
    fleet.run();
    const sent = [...must(fleet.root.told.get('ulm'), 'ulm').values()];
    expect(sent).toMatchObject([{ version: 2, activation: 'held' }]);
    expect(fleet.service.halted).toContain('1 of 1 failed in wave test');
  });
});
