import { expect, test } from 'vitest';
import { limits } from '../../core/base/limits/limits.ts';
import type { VolumeReport } from '../../core/model/messages/volume-ids.ts';
import { TestOrchestrator } from '../../core/orchestrator/testing/site.ts';

const DATA = { name: 'db/data', id: 'a'.repeat(16), state: 'present' } as const;

function volumesWith(fields: Partial<VolumeReport>): VolumeReport[] {
  return Array.from({ length: limits.reportedVolumes }, (_, at) => ({
    ...DATA,
    name: `junk/v${at}`,
    ...fields,
  }));
}

const problem = '\u0001'.repeat(limits.backupProblemLength);

test.each<[string, (round: number) => Partial<VolumeReport>]>([
  // Each invalid byte in a message is decoded as this character, which takes three bytes.
  ['huge folders', () => ({ folders: ['\ufffd'.repeat(2_000)] })],
  ['huge problems', () => ({ backup: { problem, verifyProblem: problem } })],
  ['constant changes', (round) => ({ sizeBytes: round })],
])('a child that reports %s does not block the volumes of the others', (_, fieldsIn) => {
  const root = new TestOrchestrator();
  for (const site of ['graz', 'ulm']) root.cluster(site, ['box']);
  root.report('ulm', [], [], { volumes: [DATA] });
  for (let round = 0; round < 3; round += 1) {
    root.report('graz', [], [], { volumes: volumesWith(fieldsIn(round)) });
    root.pass(500, 'ulm');
  }
  for (const entry of root.entries)
    expect(Buffer.byteLength(entry)).toBeLessThan(limits.logEntryBytes);
  expect(root.core.state.volumes.recordsAt('ulm')).toMatchObject([DATA]);
});

test('volumes/omitted-is-unknown: only a list below the limit shows that a volume is missing', () => {
  const root = new TestOrchestrator();
  root.cluster('ulm', ['box']);
  const stateAfter = (volumes: VolumeReport[]) => {
    root.report('ulm', [], [], { volumes });
    root.pass(1_000, 'ulm');
    return root.core.state.volumes.recordsAt('ulm').find(({ name }) => name === DATA.name)?.state;
  };
  const others = volumesWith({ id: 'b'.repeat(16) });
  expect(stateAfter([DATA])).toBe('present');
  expect(stateAfter(others)).toBe('present');
  expect(stateAfter([{ ...DATA, state: 'missing' }, ...others.slice(1)])).toBe('missing');
  expect(stateAfter([DATA, ...others.slice(1)])).toBe('present');
  expect(stateAfter(others.slice(1))).toBe('missing');
});

test('full lists that always name other volumes do not fill the table', () => {
  const root = new TestOrchestrator();
  root.cluster('ulm', ['box']);
  for (const round of 'abcd') {
    const volumes = volumesWith({ id: round.repeat(16) });
    root.report('ulm', [], [], {
      volumes: volumes.map((one) => ({ ...one, name: one.name + round })),
    });
    root.pass(1_000, 'ulm');
  }
  expect(root.core.state.volumes.recordsAt('ulm')).toHaveLength(2 * limits.reportedVolumes);
});
