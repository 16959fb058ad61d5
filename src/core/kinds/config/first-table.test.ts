/** state/bounded-declarations, for the site tables that a secret creates (ADR 0021). */
import { expect, test } from 'vitest';
import { TestOrchestrator, web } from '../../orchestrator/testing/site.ts';
import { StorageBudget } from '../../quotas/storage-budget.ts';
import { withLimits } from '../../raft/testing/small-limits.ts';
import { refuseOversizedUsers } from './rules.ts';

const siteName = (at: number) => `shop-${at}-${'x'.repeat(50)}`;

function secret(name: string, more: object = {}) {
  const spec = { text: 't', digest: name, digests: { A: 'a' }, ...more };
  return { type: 'applyResource', kind: 'Secret', name, labels: {}, spec } as const;
}

const secretOfSite = (at: number) => secret(`db-${at}`, { provides: 'db', site: siteName(at) });

/** Each table takes about 12 kB. */
function createRoot(services: number) {
  const root = new TestOrchestrator({ entriesPerSnapshot: Infinity });
  root.isChecked = false; // its checks serialise the whole state
  for (let at = 0; at < 200; at += 1) {
    const spec = { values: {} };
    root.request({ type: 'applyResource', kind: 'Site', name: siteName(at), labels: {}, spec });
  }
  root.request(secret('db'));
  for (let at = 0; at < services; at += 1)
    root.request(web({ replicas: 0, secrets: [{ name: 'db' }] }, `s${at}`));
  return root;
}

const SMALL = { namespaceStoredBytes: 200_000 };

test('a secret for one site reserves the tables that it creates', () => {
  const root = createRoot(20);
  const answer = withLimits(SMALL, () => root.request(secretOfSite(0)));
  expect(answer).toMatchObject({ error: { code: 'limit_reached' } });
  expect(root.request(secretOfSite(0))).toMatchObject({ ok: true });
});

test('a request with secrets for many sites reserves each table once', () => {
  const { state } = createRoot(1).core;
  const budget = new StorageBudget(state, 'db');
  withLimits(SMALL, () => {
    for (let at = 0; at < 30; at += 1)
      expect(
        refuseOversizedUsers(state, secretOfSite(at), budget, { present: undefined }),
      ).toBeNull();
  });
});
