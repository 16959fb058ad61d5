import { expect, test } from 'vitest';
import { limits } from '../../base/limits/limits.ts';
import { encodeMessage, upMessageSchema } from '../../model/messages/messages.ts';
import { serviceSpecSchema } from '../../model/spec/service.ts';
import { reportOf, summary, TestOrchestrator } from '../testing/site.ts';

const SITES = ['graz', 'ulm'];

function createRegion(): TestOrchestrator {
  const region = new TestOrchestrator();
  for (const site of SITES) region.cluster(site, ['box']);
  region.pass(20_000, ...SITES);
  const spec = serviceSpecSchema.parse({
    runtime: 'process',
    command: ['a'],
    replicas: 'per-site',
  });
  region.fromParent({ id: 'pos-1', service: 'pos', spec });
  region.converge(...SITES);
  return region;
}

function expectDeliverable(region: TestOrchestrator): void {
  region.pass(2_000, ...SITES);
  region.step({ type: 'uplinkOpened', session: 'next' });
  for (const text of region.saidToParent.map(encodeMessage)) {
    expect(Buffer.byteLength(text)).toBeLessThan(limits.uplinkMessageBytes);
    expect(upMessageSchema.safeParse(JSON.parse(text)).error?.issues).toBeUndefined();
  }
}

test('a site whose counts overflow the sum does not cut off its region', () => {
  const region = createRegion();
  const copies = { present: Number.MAX_SAFE_INTEGER, wanted: Number.MAX_SAFE_INTEGER };
  const reports = region.on('ulm').map((id) => ({ ...reportOf(id, 'RUNNING'), copies }));
  region.report('ulm', reports);
  expectDeliverable(region);
  expect(region.reportToParent('pos-1')).toMatchObject({ state: 'RUNNING', copies });
});

test('sites with huge labels do not cut off their region', () => {
  const region = createRegion();
  for (const site of SITES) {
    const groups = Array.from({ length: 30 }, (_, at) => {
      const value = `${site}${at}${'\u0001'.repeat(240)}`;
      const labels = Array.from({ length: limits.labels }, (_, key) => [`k${key}`, value]);
      return summary('box', Object.fromEntries(labels)).groups;
    }).flat();
    region.report(site, [], [], { summary: { ...summary('box'), nodes: 30, groups } });
  }
  expectDeliverable(region);
});
