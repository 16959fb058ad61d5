import { expect, test } from 'vitest';
import { isHostAddress, isSameNetwork, lanAddressOf, mirrorAddressOf } from './addresses.ts';
import { listUnmirroredFolders } from './folders.ts';
import {
  type BoxMachine,
  findMachineObstacles,
  findSiteObstacles,
  type SiteFacts,
} from './obstacles.ts';

const GIB = 2 ** 30;
const machine: BoxMachine = {
  isRoot: true,
  kernel: '6.1.0',
  missingPackages: [],
  missingModules: [],
  drbd: null,
  containerProblem: null,
  missingCable: null,
  storage: { type: 'file', folder: '/var/lib', bytes: 40 * GIB },
};
const device = { type: 'device', path: '/dev/sdb1', bytes: 32 * GIB, content: '' } as const;
const site: SiteFacts = {
  hasParent: true,
  replicas: 1,
  hasExternalLog: false,
  usesEngine: false,
  ownAddressFlags: [],
  foldersOutside: [],
  detours: [],
  usedBytes: GIB,
  address: { text: '192.168.1.10/24', isOnLan: true, isTaken: false },
};

test('a suitable box has no obstacle', () => {
  expect(findMachineObstacles(machine, 32 * GIB)).toEqual([]);
  expect(findMachineObstacles({ ...machine, storage: device }, 32 * GIB)).toEqual([]);
  expect(findSiteObstacles(site, 32 * GIB)).toEqual([]);
});

test.each<[Partial<BoxMachine>, string]>([
  [{ missingModules: ['drbd'] }, 'its kernel lacks the module drbd'],
  [{ missingPackages: ['drbd-utils', 'rsync'] }, 'apt install drbd-utils rsync'],
  [{ drbd: { version: '9.2.1', isInUse: false } }, 'DRBD 9.2.1 instead of 8.4'],
  [{ drbd: { version: '8.4.11', isInUse: true } }, 'another program uses DRBD'],
  [
    { storage: { type: 'file', folder: '/var/lib', bytes: 32 * GIB } },
    'has 32.0Gi free, and needs',
  ],
  [{ storage: { ...device, bytes: GIB } }, '/dev/sdb1 is too small'],
  [{ storage: { ...device, content: 'ext4' } }, '/dev/sdb1 is not empty (ext4)'],
  [{ storage: { ...device, content: null } }, 'is not a partition'],
  [{ kernel: '5.15.0' }, 'needs 6.0'],
  [{ missingCable: 'eth1' }, 'no interface eth1'],
])('a machine with %j is refused', (facts, cause) => {
  const obstacles = findMachineObstacles({ ...machine, ...facts }, 32 * GIB);
  expect(obstacles).toEqual([expect.stringContaining(cause)]);
});

test.each<[Partial<SiteFacts>, string]>([
  [{ hasParent: false }, 'no parent'],
  [{ replicas: 3 }, 'replicated already'],
  [{ usesEngine: true }, '--containers builtin'],
  [{ foldersOutside: ['/srv/pg (db)'] }, 'use volumes: /srv/pg (db)'],
  [{ detours: ['/var/lib/tendril/volumes'] }, 'another disk at /var/lib/tendril/volumes'],
  [{ usedBytes: 30 * GIB }, 'a mirror of 32.0Gi is too small'],
  [{ address: { ...site.address, isTaken: true } }, '192.168.1.10/24 is in use'],
  [{ address: { ...site.address, isOnLan: false } }, 'none of its interfaces'],
])('a site with %j is refused', (facts, cause) => {
  const obstacles = findSiteObstacles({ ...site, ...facts }, 32 * GIB);
  expect(obstacles).toEqual([expect.stringContaining(cause)]);
});

test('only host folders that keep data outside the mirror count', () => {
  const mounts = [
    { source: '/srv/pg', target: '/data' },
    { source: '/var/lib/tendril-other', target: '/other' },
    { source: '/srv/menu', target: '/menu', readOnly: true },
    { source: '/srv/cache', target: '/cache', cache: true },
    { source: '/etc/localtime', target: '/etc/localtime' },
    { source: '/var/lib/tendril/shared', target: '/shared' },
  ];
  const folders = listUnmirroredFolders({ mounts }, '/var/lib/tendril');
  expect(folders).toEqual(['/srv/pg', '/var/lib/tendril-other']);
});

test('addresses', () => {
  const texts = ['192.168.1.10/24', '192.168.1.10', '192.168.1.0/24', '10.0.0.255/24', '::1/64'];
  expect([...texts, '1.2.3.4/32', '1.2.3.4/33', ' 1.2.3.4/24'].filter(isHostAddress)).toEqual([
    texts[0],
  ]);
  expect(isSameNetwork('192.168.1.77/24', '192.168.1.10/24')).toBe(true);
  expect(isSameNetwork('192.168.1.77/16', '192.168.1.10/24')).toBe(false);
  const ends = [0, 8_127].flatMap((box) => [lanAddressOf(box), mirrorAddressOf(box)]);
  expect(ends).toEqual(['169.254.64.1', '169.254.96.1', '169.254.95.254', '169.254.127.254']);
});
