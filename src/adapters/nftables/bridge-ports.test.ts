/** Reads the listings of the real `nft`, in a network namespace of its own, so it needs root. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { FORWARDING_TABLE } from '../oci/networks/network-ruleset.ts';
import { mayDrop } from './bridge-ports.ts';

function listTable(body: string): string {
  const script = 'nft "$0" && nft -j list table ip own';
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
  ['iifname "br-*" oifname "br-*" drop', true],
  ['tcp dport 5432 reject', true],
  ['iifname != "eth0" drop', true],
  ['ip saddr vmap { 172.17.0.0/16 : drop }', true],
  ['ip daddr 172.16.0.0/12 jump guests', true],
  ['iifname "wlan0" jump guests', false],
  ['oifname "wwan*" udp dport 443 drop', false],
  ['ct state invalid drop; ct status dnat accept; tcp dport 5432 drop', false],
])('a chain with "%s" drops connections to used services: %s', (rules, isDropping) => {
  const chain = `chain guard_routed { type filter hook forward priority 0; ${rules}; }`;
  const listing = listTable(`chain guests { tcp dport 5432 drop; }\n${chain}`);
  expect(mayDrop(listing, 'guard_routed', false)).toBe(isDropping);
});

test('the table of the built-in backend lets connections to used services pass', () => {
  expect(mayDrop(listTable(FORWARDING_TABLE.body), 'guard_routed', true)).toBe(false);
});
