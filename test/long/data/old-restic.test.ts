/** A restic that is too old is refused with the reason, and its failures are not damage. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ResticRepository } from '../../../src/features/backups/node/restic.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';
import { replaceRestic } from '../../rig/replace-restic.ts';

inOwnNetwork('an old restic', import.meta.filename, () => {
  test('is refused by every operation', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'tendril-old-restic-'));
    replaceRestic('#!/bin/sh\n[ "$1" = version ] && echo restic 0.11.0 compiled with go1.15.9');
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const repository = new ResticRepository(folder, 'password');
    const { signal } = new AbortController();
    for (const operate of [
      () => repository.create(signal),
      () => repository.isIntact(signal, { readsData: false }),
      () => repository.restore('latest', folder, {}, signal),
    ])
      await expect(operate()).rejects.toMatchObject({
        code: 'volume_failed',
        message: expect.stringContaining('backups need restic 0.14 or newer (found 0.11.0;'),
      });
  });
});
