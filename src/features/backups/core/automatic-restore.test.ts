/** backups/no-silent-fallback */
import { expect, test } from 'vitest';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { chooseBackup, findBrokenTerm, listMissingData } from './automatic-restore.ts';
import { continueOrder } from './policy.ts';
import { snapshotAt } from './testing.ts';

const [NOW_MS, HOUR_MS] = [Date.UTC(2026, 5), 3_600_000];
const ago = (hours: number) => NOW_MS - hours * HOUR_MS;
const missing = { node: 'box', maxAgeMs: 24 * HOUR_MS, isNewSite: false, otherHolders: ['twin'] };

test("the node's own latest backup is chosen, unless a place could not be listed", () => {
  const others = [{ site: 'jena' }, { node: 'twin' }, { trigger: 'before-restore' }] as const;
  const items = [
    snapshotAt(ago(9), { node: 'before-a-move' }),
    snapshotAt(ago(5)),
    ...others.map((one) => snapshotAt(ago(1), one)),
  ];
  expect(chooseBackup(missing, { items, problems: [] }, NOW_MS)).toMatchObject({
    value: { createdAtMs: ago(5), expiresAtMs: ago(-19) },
  });
  expect(chooseBackup(missing, { items, problems: ['S3 is down'] }, NOW_MS).ok).toBe(false);
});

test.each([
  ['no backup', [], 'no backup'],
  ['an old backup', [snapshotAt(ago(25))], 'older than 1d'],
  [
    'an old backup from a fast clock',
    [snapshotAt(ago(1)), snapshotAt(ago(1), { storedAtMs: ago(25) })],
    'older',
  ],
  ['a backup from the future', [snapshotAt(ago(-1)), snapshotAt(ago(2))], 'clock'],
  [
    "a former box's backup from a fast clock",
    [snapshotAt(ago(-9_000), { storedAtMs: ago(9) }), snapshotAt(ago(2), { storedAtMs: ago(2) })],
    'clock',
  ],
  ['a false order', [snapshotAt(ago(9), { order: NOW_MS }), snapshotAt(ago(2))], 'clock'],
  [
    'a backup of a former node',
    [snapshotAt(ago(1), { node: 'old' }), snapshotAt(ago(2))],
    'another node',
  ],
])('with %s, an operator has to decide', (_, items, reason) => {
  expect(chooseBackup(missing, { items, problems: [] }, NOW_MS)).toMatchObject({
    error: expect.stringContaining(reason),
  });
});

test("a new box's backups follow those of a former box with a fast clock", () => {
  const stale = snapshotAt(ago(-9_000), { storedAtMs: ago(9) });
  const [restored, first, second] = [snapshotAt(ago(20)), snapshotAt(ago(3)), snapshotAt(ago(2))];
  const own = continueOrder([restored, first, second], (one) => one === restored, [
    stale,
    restored,
  ]);
  expect(own.map(({ order }) => order - stale.order)).toEqual([-9_020 * HOUR_MS, 1, HOUR_MS + 1]);
  const items = [stale, ...own.map(({ createdAtMs, order }) => snapshotAt(createdAtMs, { order }))];
  expect(chooseBackup(missing, { items, problems: [] }, NOW_MS)).toMatchObject({
    value: { id: second.id },
  });
  expect(continueOrder([first, second], () => false, [restored])).toEqual([first, second]);
});

test('a replaced site gets the latest backup after a move, but not that of one of two replicas', () => {
  const items = [snapshotAt(ago(9), { node: 'before-a-move' }), snapshotAt(ago(5))];
  const choose = (isSingleCopy: boolean) =>
    chooseBackup({ ...missing, isNewSite: true, isSingleCopy }, { items, problems: [] }, NOW_MS);
  expect(choose(true)).toMatchObject({ value: { createdAtMs: ago(5) } });
  expect(choose(false).ok).toBe(false);
});

test('the node trusts neither the listing nor a wrong clock', () => {
  const terms = { createdAtMs: ago(1), expiresAtMs: ago(-1) };
  const check = (createdAtMs: number, nowMs: number, skewMs = 0) =>
    findBrokenTerm(terms, createdAtMs, { nowMs, skewMs });
  expect(check(ago(1), NOW_MS)).toBeNull();
  expect(check(ago(99), NOW_MS)).toContain('false time');
  expect(check(ago(1), ago(-2))).toContain('too old');
  expect(check(ago(1), NOW_MS, -HOUR_MS)).toContain('clock');
  expect(check(ago(1), 0)).toContain('clock');
});

test('a restore needs a declaration, and all volumes to be missing', () => {
  const site = new TestOrchestrator();
  const volumes = ['a', 'b'].map((name) => ({ name, path: name }));
  const findAfter = (...states: ('missing' | 'present')[]) => {
    const reports = states.map((state, at) => ({
      name: `db/${'ab'[at]}`,
      id: `${at}`.repeat(16),
      state,
    }));
    site.report('box', [], [], { volumes: reports });
    site.pass(1_000, 'box');
    return listMissingData(site.core.state);
  };
  site.node('box');
  site.request(web({ replicas: 1, volumes, backup: { restoreIfMissing: { maxAge: '1h' } } }, 'db'));
  site.converge('box');
  expect(findAfter()).toEqual([]);
  expect(findAfter('missing', 'present')).toEqual([]);
  expect(findAfter('missing', 'missing')).toMatchObject([{ node: 'box', maxAgeMs: HOUR_MS }]);
  site.request(web({ replicas: 1, volumes }, 'db'));
  expect(findAfter('missing', 'missing')).toEqual([]);
});
