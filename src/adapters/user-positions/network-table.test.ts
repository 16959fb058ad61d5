import { describe, expect, test } from 'vitest';
import { limits } from '../../core/base/limits/limits.ts';
import { NetworkTable } from './network-table.ts';

const TEXT = `# of the university
Network, Latitude, Longitude

10.0.0.0/8,48,11
10.1.0.0/20, 48.25, +11.65
10.1.2.3,52.5,13.4
10.1.2.9,1,1
2001:db8:7::/48,-33.9,151.2\r
0.0.0.0/0,0,0
`;

describe('a CSV file', () => {
  test.each([
    ['10.1.2.0/24', 52.5],
    ['10.1.15.0/24', 48.25],
    ['10.1.16.0/24', 48],
    ['192.0.2.0/24', 0],
    ['2001:db8:7:100::/56', -33.9],
    ['2001:db8:8::/56', undefined],
    ['nonsense', undefined],
  ])('%s lies at the latitude %s', (network, latitude) => {
    const table = NetworkTable.parse(TEXT);
    expect(table.ok && table.value.positionOf(network)?.latitude).toBe(latitude);
  });

  test.each([
    ['10.0.0.0/8,48,11\n10.1.0.0/16,48', 2, 'expected NETWORK,LATITUDE,LONGITUDE'],
    ['\n\nshop 1,48,11', 3, 'expected an address, or a network such as 10.1.0.0/16'],
    ['10.0.0.0/33,48,11', 1, 'expected a prefix of 0 to 32 bits'],
    ['10.0.0.0/,48,11', 1, 'expected a prefix of 0 to 32 bits'],
    ['10.0.0.0/8,91,11', 1, 'expected a latitude of -90 to 90 degrees'],
    ['10.0.0.0/8,48,', 1, 'expected a longitude of -180 to 180 degrees'],
    ['network\nnetwork', 2, 'expected NETWORK,LATITUDE,LONGITUDE'],
    ['network,latitude,longitude\n', null, 'it contains no positions'],
    ['#\n'.repeat(limits.userPositionLines), null, 'more than 100000 lines'],
  ])('with a mistake is refused, with the line', (text, line, problem) => {
    expect(NetworkTable.parse(text)).toEqual({ ok: false, error: { line, problem } });
  });
});
