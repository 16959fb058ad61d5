import { expect, test } from 'vitest';
import { explainPartial, explainUnreadable, isOnNetwork } from './gaps.ts';

test('the innermost mount decides whether a folder is on a file server', () => {
  const mounts = [
    { point: '/', type: 'ext4' },
    { point: '/mnt/nas/local', type: 'ext4' },
    { point: '/mnt/nas', type: 'nfs4' },
  ];
  const paths = ['/srv/pg', '/mnt/nas/photos', '/mnt/nas/local/pg', '/mnt/nas2'];
  expect(paths.map((path) => isOnNetwork(path, mounts))).toEqual([false, true, false, false]);
});

test('a folder with another file system inside is not whole, unless nobody wants that one', () => {
  const points = ['/', '/srv', '/srv/disk'];
  const explain = (path: string, saved: string[], unwanted: string[] = []) =>
    explainPartial(path, { saved, unwanted }, points);
  expect(explain('/srv', ['/srv'])).toContain('/srv/disk');
  expect(explain('/srv/disk/pg', ['/srv', '/srv/disk/pg'])).toContain('another file system');
  expect(explain('/srv/disk/pg', ['/srv/disk/pg'])).toBeNull();
  expect(explain('/srv', ['/srv'], ['/srv/disk'])).toBeNull();
});

test("a link and the node's own directory cannot be saved", () => {
  expect(explainUnreadable('/srv/pg', '/mnt/pg', '/var/lib/tendril')).toContain('symbolic link');
  expect(explainUnreadable('/var/lib', '/var/lib', '/var/lib/tendril')).toContain('overlaps');
  expect(explainUnreadable('/srv/pg', '/srv/pg', '/var/lib/tendril')).toBeNull();
});
