import { expect, test } from 'vitest';
import { painter } from '../../../cli/output/painter.ts';
import { formatRollout } from './format-rollout.ts';

test("a site's whole reason fits into the terminal", () => {
  const sites = [{ name: 'ulm', state: 'staged' as const, version: 1, reason: 'word '.repeat(30) }];
  const text = formatRollout(
    {
      kind: 'Service',
      name: 'till',
      version: 2,
      state: 'progressing',
      reason: '',
      startedAtMs: 0,
      waves: [{ name: 'all', state: 'released', sites }],
    },
    { nowMs: 0, wide: false, paint: painter(false), lineWidth: 80 },
  );
  expect(text.match(/word/g)).toHaveLength(30);
  expect(text).not.toMatch(/.{81}/);
});
