/**
 * A site that gets a parent at another depth does not start its databases empty
 * (volumes/no-substitute-folder).
 */
import { expect, test } from 'vitest';
import { assignment } from '../../core/agent/testing.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import type { VolumeFolders } from '../../ports/volume-folders.ts';
import { NodeVolumes } from './node-volumes.ts';

const db = (id: string): Assignment => ({
  ...assignment(id, { volumes: [{ name: 'data', path: 'data' }] }),
  service: 'db',
});
const [ofParent, ofGrandparent] = [db('db-1.1'), db('db-2.1.2')];

function placeBeside(names: readonly string[], others: readonly Assignment[] = []) {
  const folders: VolumeFolders = {
    list: async () => names.map((name) => ({ name, id: 'a'.repeat(16), state: 'present' })),
    place: async () => [],
    check: async () => undefined,
    markUsed: async () => undefined,
    remove: async () => undefined,
  };
  const assignments = () => [ofGrandparent, ...others];
  const clock = { elapsedMs: () => 0 };
  return new NodeVolumes({ clock, folders, assignments, changed: () => undefined }).place(
    ofGrandparent,
  );
}

test('no new volume is created beside the unused volume of another level', async () => {
  await expect(placeBeside(['db.1/data'])).rejects.toMatchObject({
    code: 'volume_missing',
    message: expect.stringContaining('rename volumes/db.1 to volumes/db.2'),
  });
});

test('other volumes do not hold the instance back', async () => {
  await expect(placeBeside(['db.1/data'], [ofParent])).resolves.toEqual([]);
  await expect(placeBeside(['db.1/data', 'db.2/data'])).resolves.toEqual([]);
  await expect(placeBeside(['db/data', 'db.1/logs', 'db.shop.1/data'])).resolves.toEqual([]);
});
