import { expect, test } from 'vitest';
import { TestOrchestrator } from '../testing/site.ts';

test('a machine that is refused again and again gives one event a day, with the reason', () => {
  const site = new TestOrchestrator();
  site.node('till');
  const refuseBoth = () => {
    site.step({
      type: 'childRefused',
      peer: { publicKeyFingerprint: 'old', kind: 'node', name: 'till' },
    });
    site.step({
      type: 'childRefused',
      peer: { publicKeyFingerprint: 'old', kind: 'cluster', name: 'ulm' },
    });
    return site.core.eventsAfter(0).filter(({ message }) => message.startsWith('refused'));
  };
  refuseBoth();
  site.nowMs += 23 * 3_600_000;
  expect(refuseBoth()).toMatchObject([
    { level: 'warning', subject: 'node/till', message: expect.stringContaining('an old key') },
    { level: 'warning', subject: 'cluster/ulm', message: expect.stringContaining('was removed') },
  ]);
  site.nowMs += 2 * 3_600_000;
  expect(refuseBoth()).toHaveLength(4);
});
