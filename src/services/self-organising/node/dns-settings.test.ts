import { describe, expect, test } from 'vitest';
import { parseDnsFlags, settleDns } from './dns-settings.ts';

const STORED = { listen: '127.0.0.1:53', zone: 'edge.example.org' };

describe('the settings of DNS', () => {
  test.each([
    ['nothing', {}, undefined, undefined],
    [
      'both flags',
      { dns: '[::1]:53', dnsZone: 'Edge.Example.' },
      undefined,
      '[::1]:53 edge.example',
    ],
    ['no flag, at a restart', {}, STORED, '127.0.0.1:53 edge.example.org'],
    ['one flag, at a restart', { dnsZone: 'example.org' }, STORED, '127.0.0.1:53 example.org'],
    ['--no-dns', { dns: false } as const, STORED, undefined],
  ])('from %s', (_, flags, stored, expected) => {
    const settled = settleDns(parseDnsFlags(flags), stored);
    expect(settled && `${settled.listen} ${settled.zone}`).toBe(expected);
  });

  test.each([
    [{ dns: '127.0.0.1:53' }, '--dns and --dns-zone must be used together'],
    [{ dns: 'here', dnsZone: 'a.b' }, '--dns here: expected HOST:PORT'],
    [{ dns: ':53', dnsZone: 'a..b' }, '--dns-zone a..b: expected a domain'],
    [{ dns: ':53', dnsZone: `${'a'.repeat(63)}.${'b'.repeat(40)}` }, 'expected a domain'],
  ])('%j is refused', (flags, problem) => {
    expect(() => settleDns(parseDnsFlags(flags), undefined)).toThrow(problem);
  });
});
