import { expect, test } from 'vitest';
import { apply } from '../../../core/orchestrator/state/apply.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';

test('the audit record of an alert does not reveal its webhook (audit/no-secrets)', () => {
  const { state } = new TestOrchestrator().core;
  const spec = { webhook: { shown: 'SECRET', digest: 'SECRET', text: 'SECRET' } };
  const request = { type: 'applyResource', kind: 'Alert', name: 'db', labels: {}, spec } as const;
  apply(state, {
    atMs: 0,
    command: { type: 'request', request, audit: { sender: { name: 'ann' } } },
  });
  expect(state.audit.list({ limit: 100 })).toHaveLength(1);
  expect(JSON.stringify(state.audit)).not.toContain('SECRET');
});
