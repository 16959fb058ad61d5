/** Reads the listings of the real `nft`, in a network namespace of its own, so it needs root. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { FORWARDING_TABLE } from '../oci/networks/network-ruleset.ts';
import { dropsByDefault } from './bridge-ports.ts';

function listTable(body: string): string {
  const script = 'nft "$0" && nft -j list chain ip own guard_routed';
  const words = ['--net', 'sh', '-c', script, `table ip own {\n${body}\n}`];
  return execFileSync('unshare', words, { encoding: 'utf8' });
}

test.each([
  ['policy accept', false],
  ['policy drop', true],
  ['ct state invalid drop', false],
  ['ct state established accept; counter reject', true],
  ['policy drop; ct status dnat counter accept', false],
  ['policy drop; tcp dport 80 ct status dnat accept', true],
  ['policy drop; ct state new drop; ct status dnat accept', true],
  ['drop; ct status dnat accept', true],
])('a chain with "%s" drops connections to used services: %s', (rules, isDropping) => {
  const chain = `chain guard_routed { type filter hook forward priority 0; ${rules}; }`;
  expect(dropsByDefault(listTable(chain))).toBe(isDropping);
});

test('the table of the built-in backend lets connections to used services pass', () => {
  expect(dropsByDefault(listTable(FORWARDING_TABLE.body))).toBe(false);
});
