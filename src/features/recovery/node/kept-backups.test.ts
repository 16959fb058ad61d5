import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../../test/rig/free-port.ts';
import { hashOf } from '../../backups/node/copies/files.ts';
import { keepChunk, offerBackup } from './kept-backups.ts';
import { receiveBackup } from './receive-backup.ts';
import { createRecoveryKey, readRecoveryKey } from './recovery-key.ts';

test('restore/returned-only-to-key, and only from the member that was named', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'tendril-kept-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const keepFor = async (name: string) => {
    await createRecoveryKey(join(directory, `${name}.key`));
    const key = await readRecoveryKey(join(directory, `${name}.key`));
    const part = {
      recipient: key.recipient,
      fileBytes: name.length,
      offset: 0,
      base64: btoa(name),
    };
    await keepChunk(join(directory, name), { sha256: hashOf(name), part });
    return key;
  };
  const [key] = [await keepFor('current'), await keepFor('other')];
  const [listen, stderr] = [`127.0.0.1:${await freePort()}`, new PassThrough()];
  const shell = { interrupted: new AbortController().signal, nowMs: Date.now, stderr };
  const received = text(receiveBackup('ulm', { key, listen }, shell));
  await new Promise((resolve) => stderr.once('data', resolve));
  const offer = (folder: string, member: string) =>
    offerBackup(join(directory, folder), member, `https://${listen}`);

  await expect(offer('other', 'ulm')).rejects.toThrow();
  await expect(offer('current', 'graz')).rejects.toThrow();
  await offer('current', 'ulm').catch(() => 'the listener closes once it has the file');
  expect(await received).toBe('current');
});
