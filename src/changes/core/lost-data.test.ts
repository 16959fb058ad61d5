import { expect, test } from 'vitest';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import type { DataRecord } from '../../data/core/data-table.ts';
import { explainLostData } from './lost-data.ts';

/** Mounts as in Compose: `data:/pg`, `data/main:/pg`, `/srv/pg:/pg:ro`, or `tmpfs:/pg`. */
function user(owner: string, ...written: string[]) {
  const all = written.map((one) => one.split(':'));
  const volumes = all.flatMap(([source = '', path]) => {
    const [name, subpath] = source.split('/');
    return name && name !== 'tmpfs' ? { owner: 'shop', name, path, subpath } : [];
  });
  const mounts = all.flatMap(([source = '', target, mode]) =>
    source.startsWith('/') ? { source, target, readOnly: mode === 'ro' } : [],
  );
  const tmpfs = all.flatMap(([source, path]) => (source === 'tmpfs' ? { path } : []));
  const fields = { runtime: 'container', image: 'postgres', volumes, mounts, tmpfs };
  return { owner, spec: serviceSpecSchema.parse(fields) };
}

const RECORDS = [
  { name: 'shop/data' },
  { name: 'shop/wal' },
  { name: 'db/host-folders', folders: ['/srv/pg'] },
  { name: 'db/image-volumes', paths: ['/cache'] },
  { name: 'shop/old', isAbandoned: true },
].map((one) => ({ id: '1', binding: 'used', ...one })) as unknown as DataRecord[];

const DB = ['data:/pg/data', 'wal:/wal'];

function lose(before: string[], ...next: ReturnType<typeof user>[]) {
  const lost = explainLostData(user('db', ...before), next, RECORDS, new Map());
  return lost.map(({ text }) => text).join(' ');
}

test.each([
  [['data:/pg/data/', 'wal:/wal']],
  [[...DB, 'pgdata:/pg']],
  [[...DB, '/etc/pg.conf:/pg/data/pg.conf:ro']],
  [[...DB, 'data/base:/pg/data/base']],
  [[...DB, 'tmpfs:/tmp', '/srv/uploads:/uploads']],
])('the program still finds its data with %j', (next) => {
  expect(lose(DB, user('db', ...next))).toBe('');
});

test.each([
  [['pgdata:/pg/data', 'wal:/wal'], 'shop/pgdata would start empty; the data stays in shop/data'],
  [['data:/pg', 'wal:/wal'], 'db would no longer have the volume shop/data at /pg/data'],
  [['old:/pg/data', 'wal:/wal'], 'db would no longer have the volume shop/data at /pg/data'],
  [['wal:/wal'], 'db would no longer have the volume shop/data at /pg/data'],
  [['data:/wal', 'wal:/pg/data'], 'shop/data at /pg/data. db would no longer have the volume'],
  [['data/main:/pg/data', 'wal:/wal'], 'no longer have the volume shop/data at /pg/data'],
  [[...DB, 'pgdata:/pg/data/base'], 'shop/pgdata would start empty'],
  [[...DB, 'tmpfs:/pg/data/base'], 'no longer have the volume shop/data at /pg/data/base'],
  [['/data:/pg/data', 'wal:/wal'], 'no longer have the volume shop/data'],
  [[...DB, 'tmpfs:/cache'], 'no longer have the volume db/image-volumes at /cache'],
  [[...DB, 'cache:/cache'], 'shop/cache would start empty; the data stays in db/image-volumes'],
])('%j leaves data behind', (next, text) => {
  expect(lose(DB, user('db', ...next))).toContain(text);
});

test('a host folder counts like a volume', () => {
  expect(lose(['/srv/pg:/pg'], user('db', '/srv/pg/:/pg'))).toBe('');
  expect(lose(['/srv/pg:/pg'], user('db', '/svr/pg:/pg'))).toContain('no longer have /srv/pg at');
  expect(lose(['/srv/pg:/pg'], user('db', 'pg:/pg'))).toContain('the data stays in /srv/pg');
});

test('another member can take over from a removed one, but not from one that stays', () => {
  const before = ['data:/pg', 'tmpfs:/cache'];
  expect(lose(before, user('pg', 'data:/pg'))).toBe('');
  expect(lose(before, user('web'))).toContain('shop/data');
  expect(lose(before)).toContain('shop/data');
  expect(lose(before, user('db', 'tmpfs:/cache'), user('dump', 'data:/pg'))).toContain('shop/data');
});

test('a renamed volume keeps its data', () => {
  const next = [user('db', 'pgdata:/pg')];
  const renames = new Map([['shop/data', 'shop/pgdata']]);
  expect(explainLostData(user('db', 'data:/pg'), next, RECORDS, renames)).toEqual([]);
});
