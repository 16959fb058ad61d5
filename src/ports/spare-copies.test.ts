import { expect, test } from 'vitest';
import { CodedError } from '../core/model/errors.ts';
import { restoreFromSpare, updateSpare, writeWithSpare } from './spare-copies.ts';
import type { Store } from './store.ts';

/** A document with the content `EIO` is in an unreadable block. */
function storeOf(files: Record<string, string>, unwritable = '') {
  const writes: string[] = [];
  const store: Store = {
    read: async (name) => {
      if (files[name] === 'EIO') throw new CodedError('data_dir_corrupt', 'EIO');
      return files[name] === undefined ? null : Buffer.from(files[name]);
    },
    write: async (name, content) => {
      if (name === unwritable) throw new CodedError('disk_full');
      writes.push(name);
      files[name] = Buffer.from(content).toString();
    },
    remove: async (name) => void delete files[name],
  };
  return { store, writes };
}

test.each(['', '{"a', 'EIO'])('a document with %j is restored from its spare', async (content) => {
  const files = { doc: content, 'doc.spare': '1' };
  expect(await restoreFromSpare(storeOf(files).store, 'doc', JSON.parse)).toBe(true);
  expect(files).toEqual({ doc: '1', 'doc.spare': '1', 'doc.damaged': content.replace('EIO', '') });
});

test.each<Record<string, string>>([
  { doc: '2', 'doc.spare': '1' },
  { 'doc.spare': '1' },
  { doc: '{', 'doc.spare': '' },
])('spares/only-replace-damage: %j stays as it is', async (files) => {
  const { store, writes } = storeOf(files);
  expect(await restoreFromSpare(store, 'doc', JSON.parse)).toBe(false);
  expect(writes).toEqual([]);
});

test('a spare follows its document, and is written only when it differs', async () => {
  const files = { doc: '2', 'doc.spare': 'EIO' };
  const { store, writes } = storeOf(files);
  for (const _ of [1, 2]) await updateSpare(store, 'doc');
  expect([files['doc.spare'], writes]).toEqual(['2', ['doc.spare']]);
  await store.remove('doc');
  await updateSpare(store, 'doc');
  expect(files).toEqual({});
});

test('a spare that cannot be written is deleted', async () => {
  const files = { doc: '1', 'doc.spare': '1' };
  await writeWithSpare(storeOf(files, 'doc.spare').store, 'doc', Buffer.from('2'));
  expect(files).toEqual({ doc: '2' });
});
