import { unlinkSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import {
  chooseRange,
  claimedIds,
  claimId,
  isInstanceId,
  namedUser,
  releaseId,
} from './service-user.ts';

const PASSWD =
  'root:x:0:0:root:/root:/bin/bash\ntoor:x:0:0::/root:/bin/sh\npi:x:1000:1000:,,,:/home/pi:/bin/bash\nbare:x:5:6::\n';
const GROUP = 'root:x:0:\ndialout:x:20:pi\ngpio:x:997:other,pi\npi:x:1000:pi\npip:x:50:pipi\n';

describe('ids of instances', () => {
  const owner = `test-${process.pid}`;

  it('belong to one owner on the machine, who gets the same one again, also after a reboot', () => {
    const first = claimId(`${owner}/a`, 0);
    try {
      expect(isInstanceId(first)).toBe(true);
      expect(claimId(`${owner}/a`, first)).toBe(first);
      const second = claimId(`${owner}/b`, first);
      expect(second).not.toBe(first);
      releaseId(`${owner}/a`, second);
      expect(claimedIds(`${owner}/`)).toEqual(
        new Map([
          [`${owner}/a`, first],
          [`${owner}/b`, second],
        ]),
      );
      releaseId(`${owner}/b`, second);
      unlinkSync(`/run/tendril/users/${first}`);
      expect(claimId(`${owner}/a`, first)).toBe(first);
    } finally {
      releaseId(`${owner}/a`, first);
    }
    expect(claimedIds(`${owner}/`).size).toBe(0);
  });

  it('fit into containers that have few ids', () => {
    expect(chooseRange('         0          0 4294967295\n')).toMatchObject({
      first: 2_013_265_920,
    });
    expect(chooseRange('         0     100000      65536\n')).toMatchObject({ first: 60_578 });
    expect(chooseRange('         0       1000          1\n')).toBeNull();
  });

  it('are used by no person, container, subordinate range or directory service', () => {
    for (const taken of [
      0, 1000, 65_534, 100_000, 600_100_000, 1_879_048_191, 2_000_200_000, 2_147_352_576,
    ])
      expect(isInstanceId(taken), String(taken)).toBe(false);
  });
});

describe('a named user', () => {
  it('has its groups and its home', () => {
    expect(namedUser('pi', PASSWD, GROUP)).toEqual({
      name: 'pi',
      uid: 1000,
      gid: 1000,
      groups: [20, 997],
      home: '/home/pi',
    });
    expect(namedUser('bare', PASSWD, GROUP)).toEqual({
      name: 'bare',
      uid: 5,
      gid: 6,
      groups: [],
      home: null,
    });
  });

  it.each([
    ['missing', 'the node has no user missing'],
    ['toor', 'toor is root on the node'],
  ])('%s is refused', (name, reason) => {
    expect(() => namedUser(name, PASSWD, GROUP)).toThrow(reason);
  });
});
