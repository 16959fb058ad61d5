/** log/parts-apply-together */
import { expect, test } from 'vitest';
import { limits } from '../../base/limits/limits.ts';
import { serviceSpecSchema } from '../../model/spec/service.ts';
import { TestOrchestrator } from '../testing/site.ts';
import { apply } from './apply.ts';
import { decodeCommand } from './commands.ts';
import { collectPart, PART_LENGTH, splitEntry } from './entry-parts.ts';
import { OrchestratorState } from './state.ts';

const files = [{ path: 'a', text: '"€😀'.repeat(60_000) }];
const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['web'], files });

test('a site applies a large update at once, also with a snapshot after each entry', () => {
  const site = new TestOrchestrator();
  site.fromParent(
    ...Array.from({ length: 18 }, (_, at) => ({ id: `s${at}-1`, service: `s${at}`, spec })),
  );
  const { hash } = site.core.state;
  let state = new OrchestratorState(hash);
  const counts = new Set<number>();
  for (const entry of site.entries) {
    expect(Buffer.byteLength(entry)).toBeLessThan(limits.logEntryBytes);
    apply(state, decodeCommand(entry));
    state = OrchestratorState.fromJSON(JSON.parse(JSON.stringify(state)), hash);
    counts.add(state.services.size);
  }
  expect([...counts]).toEqual([0, 18]);
  for (const { specs } of state.services.values()) expect(specs.get(1)?.files).toMatchObject(files);
});

test('whichever parts the log drops, only complete commands are applied', () => {
  const parts = ['a', 'b'].flatMap((id) => splitEntry(id, id.repeat(2 * PART_LENGTH + 1)));
  for (let kept = 0; kept < 2 ** parts.length; kept += 1) {
    const state = { partialEntry: undefined };
    const committed = parts.filter((_, at) => kept & (1 << at));
    const complete = ['a', 'b'].filter(
      (id) => committed.filter((one) => one.id === id).length === 3,
    );
    expect(committed.flatMap((part) => collectPart(state, part)?.at(-1) ?? [])).toEqual(complete);
  }
});

test('a request that could not be decoded never reaches the log', () => {
  const site = new TestOrchestrator();
  const before = site.entries.length;
  const wrong = { ...spec, replicas: -1 };
  const result = site.request({ type: 'applyService', name: 'web', labels: {}, spec: wrong });
  expect(result).toMatchObject({ error: { code: 'invalid_manifest' } });
  expect(site.entries).toHaveLength(before);
});
