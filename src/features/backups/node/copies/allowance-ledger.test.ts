import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TestOrchestrator } from '../../../../core/orchestrator/testing/site.ts';
import { findAllowance } from '../../core/copies/store-place.ts';
import { AllowanceLedger } from './allowance-ledger.ts';

const [JUNE, JULY] = [Date.UTC(2026, 5, 30), Date.UTC(2026, 6, 1)];

test('backups/within-allowance: neither a restart nor a lost clock renews it', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'tendril-allowance-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const sendAfterRestart = (bytes: number, leftBytes: number, nowMs: number) =>
    new AllowanceLedger(join(folder, 'ledger.json'))
      .charge({ link: '', monthlyBytes: 1_000 }, { bytes, leftBytes }, nowMs)
      .then(
        () => true,
        () => false,
      );
  expect(await sendAfterRestart(1, 1_001, JUNE)).toBe(false);
  expect(await sendAfterRestart(600, 600, JUNE)).toBe(true);
  expect(await sendAfterRestart(600, 600, JUNE)).toBe(false);
  expect(await sendAfterRestart(600, 600, 0)).toBe(false);
  expect(await sendAfterRestart(300, 300, JUNE)).toBe(true);
  expect(await sendAfterRestart(600, 600, JULY)).toBe(true);
});

test('a site or a node of the root has 200 MB, or a quarter of its budget', () => {
  const { state } = new TestOrchestrator().core;
  const bytesFor = (site: Parameters<typeof findAllowance>[2]) =>
    findAllowance(state, 'box', site)?.monthlyBytes;
  expect(bytesFor({ hasParent: true })).toBe(200_000_000);
  expect(bytesFor({ hasParent: true, monthlyBudget: 4e9 })).toBe(1e9);
  expect(bytesFor({ hasParent: false })).toBe(200_000_000);
});
