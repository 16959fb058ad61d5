import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { FileStore } from '../../../adapters/file-store/store.ts';
import { readText, writeText } from '../../../server/documents.ts';
import { readProfile, writeProfile } from '../../../server/up/profile.ts';
import { adoptNextIdentity } from './next-identity.ts';

test.each([
  ['before the switch', 'log', 'documents'],
  ['after the log has moved', 'former-id/log', 'documents'],
  ['before the last rename', 'former-id/log', 'next-documents'],
])('a start %s keeps the upgrade key and the former log', async (_, log, keyFolder) => {
  const directory = await mkdtemp(join(tmpdir(), 'tendril-identity-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const at = (folder: string) => new FileStore(join(directory, folder));
  await writeText(at(log), 'entries', 'ulm');
  await writeText(at(keyFolder), 'upgrade-key.json', 'rotated');
  await writeProfile(at('next-documents'), {
    uid: '0'.repeat(16),
    name: 'graz',
    orchestrates: true,
    works: true,
    parent: { url: '', name: 'root', joinedWith: 'id' },
    listen: '',
    advertise: [],
    policy: 'spread',
    labels: {},
  });
  await adoptNextIdentity(directory);
  expect(await readProfile(at('documents'))).toMatchObject({ name: 'graz' });
  expect(await readText(at('documents'), 'upgrade-key.json')).toBe('rotated');
  expect(await readText(at('former-id/log'), 'entries')).toBe('ulm');
});
