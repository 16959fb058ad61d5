import { execFile } from 'node:child_process';
import { mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { until } from '../../../test/rig/until.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { Logger } from '../../ports/logger.ts';
import { silentLogger } from '../../ports/logger.ts';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { CityDatabase } from './city-database.ts';
import { PositionsFile } from './positions-file.ts';
import { cityFile } from './testing/city-file.ts';

const MUNICH = { latitude: 48.14, longitude: 11.58 };
const SYDNEY = { latitude: -33.87, longitude: 151.21 };

let folder = '';
let file: PositionsFile;
const clock = new VirtualClock();
const warnings: Record<string, unknown>[] = [];
const logger: Logger = {
  ...silentLogger,
  warn: ({ line, problem }, message) => void warnings.push({ line, problem, message }),
};

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'tendril-positions-'));
  warnings.length = 0;
});
afterEach(async () => {
  file.stop();
  await rm(folder, { recursive: true });
});

/** Replaces the file as a whole, as tools do that download a new one. */
async function replace(path: string, content: string | Buffer): Promise<void> {
  await writeFile(`${path}.new`, content);
  await rename(`${path}.new`, path);
}

/** Time passes until the condition is met. */
function later(what: string, isMet: () => boolean): Promise<unknown> {
  return until(
    what,
    () => {
      clock.advance(5_000);
      return isMet();
    },
    5_000,
  );
}

test('a file that changes is read again, and a broken one leaves the last positions', async () => {
  const path = join(folder, 'users.csv');
  file = new PositionsFile({ clock, logger }, path);
  await file.start();
  expect(file.positionOf('10.1.2.0/24')).toBeNull();
  expect(warnings).toMatchObject([{ problem: expect.stringContaining('ENOENT') }]);

  await replace(path, '10.0.0.0/8,48.14,11.58\n');
  await later('the file is read', () => file.positionOf('10.1.2.0/24') !== null);
  expect(file.positionOf('10.1.2.0/24')).toEqual(MUNICH);

  await replace(path, '10.0.0.0/8,48.14,11.58\n10.0.0.0/8;1;2\n');
  await later('the mistake is reported', () => warnings.length > 1);
  expect(warnings[1]).toEqual({
    line: 2,
    problem: 'expected NETWORK,LATITUDE,LONGITUDE',
    message: 'cannot read user positions; keeping the previous positions',
  });
  expect(file.positionOf('10.1.2.0/24')).toEqual(MUNICH);

  await replace(path, '10.0.0.0/8,-33.87,151.21\n');
  await later('it is corrected', () => file.positionOf('10.1.2.0/24')?.latitude === -33.87);
  expect(warnings).toHaveLength(2);
});

test('a pipe, and a table that is too long, are not read', async () => {
  const path = join(folder, 'users.csv');
  await promisify(execFile)('mkfifo', [path]);
  file = new PositionsFile({ clock, logger }, path);
  await file.start();
  await replace(path, '#'.repeat(limits.userPositionTextBytes + 1));
  await later('both are reported', () => warnings.length > 1);
  expect(warnings.map(({ problem }) => problem)).toEqual([
    'it is not a regular file',
    'more than 10Mi: use an .mmdb file',
  ]);
});

test('a damaged database is reported once', async () => {
  const path = join(folder, 'cities.mmdb');
  await writeFile(path, cityFile(6, { '10.0.0.0/8': { location: MUNICH } }).subarray(0, -60));
  file = new PositionsFile({ clock, logger }, path);
  await file.start();
  expect(warnings).toHaveLength(1);
  await replace(path, cityFile(6, { '10.0.0.0/8': { location: MUNICH } }));
  await later('the whole one is read', () => file.positionOf('10.1.2.0/24') !== null);
  expect(warnings).toHaveLength(1);
});

test.each([
  ['10.1.2.0/24', MUNICH, MUNICH],
  ['11.1.2.0/24', null, null],
  ['192.0.2.0/24', SYDNEY, SYDNEY],
  ['2001:db8:1:200::/56', null, SYDNEY],
  ['a01::/56', null, null], // these bits are an IPv4 address of Munich
  ['nonsense', null, null],
])('in a database for IPv4 and one for both, %s is at %j and %j', (network, inOld, inBoth) => {
  const records = { '10.0.0.0/8': { location: MUNICH }, '192.0.2.0/24': SYDNEY };
  const old = new CityDatabase(cityFile(4, records));
  const both = new CityDatabase(
    cityFile(6, { ...records, '2001:db8::/32': { location: SYDNEY }, '12.0.0.0/8': 'no city' }),
  );
  expect([old.positionOf(network), both.positionOf(network)]).toEqual([inOld, inBoth]);
});
