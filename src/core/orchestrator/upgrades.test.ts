/** What an orchestrator does while it, or one of its nodes, is upgraded (ADR 0035). */
import { expect, test } from 'vitest';
import { limits } from '../base/limits/limits.ts';
import { onTrial } from '../model/features.ts';
import { TestOrchestrator, web } from './testing/site.ts';

test('UP5: the instances of a node that restarts are replaced only after its lease', () => {
  const site = new TestOrchestrator();
  site.node('a');
  site.request(web({ replicas: 1 }));
  site.obey('a');
  site.node('b');
  site.step({ type: 'restartExpected', child: 'a' });
  site.step({ type: 'childLinkClosed', child: 'a' });
  site.pass(limits.restartLeaseMs - 1_000, 'b');
  expect(site.on('b')).toEqual([]);
  site.pass(2_000, 'b');
  expect(site.on('b')).toHaveLength(1);
});

test('UP6: a replica on trial writes and announces only what its predecessor knows', () => {
  const site = new TestOrchestrator({ software: onTrial('0.2.0', '0.1.0+configs.unknown') });
  const { length } = site.entries;
  expect(site.request(web({ health: { liveness: { command: ['ok'] } } }))).toMatchObject({
    error: { code: 'upgrade_needed', what: 'no release that supports health is reported by site' },
  });
  expect(site.entries).toHaveLength(length);
  site.step({ type: 'uplinkOpened', session: 's1' });
  site.pass(1_000);
  expect(site.saidToParent[0]).toMatchObject({ type: 'hello', software: '0.2.0+configs' });
});
