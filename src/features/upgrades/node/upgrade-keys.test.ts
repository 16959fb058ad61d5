/** upgrade/signed-by-pinned-key */

import { expect, test } from 'vitest';
import { systemClock } from '../../../adapters/system-clock/clock.ts';
import { MemoryDisk } from '../../../sim/memory/disk.ts';
import { MemoryStore } from '../../../sim/memory/store.ts';
import { createSigningKey, PinnedKey, publicKeyOf, signPackage } from './upgrade-keys.ts';

const createStore = () => new MemoryStore(new MemoryDisk(systemClock));
const blob = (digit: string) => ({ sha256: digit.repeat(64), bytes: 1 });
const ORDERED = { version: '2.0.0', package: blob('a'), nodejs: blob('b') };
const first = createSigningKey();
const second = createSigningKey(first);
const third = createSigningKey(second);
const thief = createSigningKey();

test('a signature covers the version, the program and Node', async () => {
  const key = await PinnedKey.open(createStore(), publicKeyOf(first));
  const signed = signPackage(first, ORDERED);
  key.requireSignature(signed);
  for (const change of [
    { version: '3.0.0' },
    { package: blob('c') },
    { nodejs: blob('c') },
    { nodejs: undefined },
    signPackage(thief, ORDERED),
  ])
    expect(() => key.requireSignature({ ...signed, ...change })).toThrow('signature is wrong');
  expect(() => key.requireSignature(ORDERED)).toThrow('not signed');
});

test('a node catches up with the rotations that it has missed, and never goes back', async () => {
  const store = createStore();
  await (await PinnedKey.open(store, publicKeyOf(first))).follow(third.rotations);
  const key = await PinnedKey.open(store, publicKeyOf(first));
  const forged = createSigningKey(thief).rotations.map((one) => ({ ...one, from: key.current }));
  for (const rotations of [second.rotations, createSigningKey(second).rotations, forged])
    await key.follow(rotations);
  key.requireSignature(signPackage(third, ORDERED));
  expect(() => key.requireSignature(signPackage(second, ORDERED))).toThrow('signature is wrong');
  const reinstalled = publicKeyOf(createSigningKey());
  expect((await PinnedKey.open(store, reinstalled)).current).toBe(reinstalled);
});
