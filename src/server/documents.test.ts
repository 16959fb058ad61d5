import { expect, test } from 'vitest';
import { systemClock } from '../adapters/system-clock/clock.ts';
import type { Store } from '../ports/store.ts';
import { MemoryDisk } from '../sim/memory/disk.ts';
import { MemoryStore } from '../sim/memory/store.ts';
import { completeWrites, readText, readTogether, writeTogether } from './documents.ts';

const NAMES = ['key', 'ca', 'certificate'];
const all = (text: string) => Object.fromEntries(NAMES.map((name) => [name, text]));

test.for([0, 1, 2, 3, 4])(
  'a power cut after %i writes leaves one whole identity',
  async (writes) => {
    const disk = new MemoryStore(new MemoryDisk(systemClock));
    await writeTogether(disk, all('old'));
    let left = writes;
    const cut = () => Promise.reject(new Error('power cut'));
    const failing: Store = {
      read: (name) => disk.read(name),
      write: (name, content) => (left-- > 0 ? disk.write(name, content) : cut()),
      remove: cut,
    };
    await expect(writeTogether(failing, all('new'))).rejects.toThrow('power cut');

    const expected = writes === 0 ? 'old' : 'new';
    expect(await readTogether(disk, NAMES)).toEqual(all(expected));
    await completeWrites(disk);
    for (const name of NAMES) expect(await readText(disk, name)).toBe(expected);
  },
);
