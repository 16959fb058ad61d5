/** Assigns each test file to a tier and a shard, and says how it runs (ADR 0004). */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './root.mjs';

/**
 * The first row that matches a file's path applies. Only ordinary end-to-end tests are
 * retried: any other failure is either deterministic or too serious to dismiss.
 */
const TIERS = [
  { prefix: 'src/adapters/native/python.test.ts', tier: 'faults' }, // a rare runtime
  // These adapters are tested against the real thing: root, mounts, Docker, Mosquitto, dig.
  { prefix: 'src/adapters/dns/', tier: 'main' },
  { prefix: 'src/adapters/docker/', tier: 'main' },
  { prefix: 'src/adapters/ebpf/', tier: 'main' },
  { prefix: 'src/adapters/file-store/', tier: 'main' },
  { prefix: 'src/adapters/mqtt/', tier: 'main' },
  { prefix: 'src/adapters/native/', tier: 'main' },
  { prefix: 'src/adapters/nftables/', tier: 'main' },
  { prefix: 'src/adapters/oci/', tier: 'main' },
  { prefix: 'src/adapters/os-meter/', tier: 'main' },
  { prefix: 'src/adapters/shared/', tier: 'main' },
  { prefix: 'src/adapters/ss/', tier: 'main' },
  { prefix: 'src/adapters/streams/', tier: 'main' },
  { prefix: 'src/adapters/tmpfs/', tier: 'main' },
  { prefix: 'src/adapters/versions/', tier: 'main' },
  // Single files that need root, rsync or Python.
  { prefix: 'src/io/fill-folder.test.ts', tier: 'main' },
  { prefix: 'src/io/remove-folder.test.ts', tier: 'main' },
  { prefix: 'src/services/volume-moves/node/copy-programs.test.ts', tier: 'main' },
  { prefix: 'src/drivers/agent/container-surroundings.test.ts', tier: 'main' },
  { prefix: 'src/drivers/agent/node-devices.test.ts', tier: 'main' },
  { prefix: 'src/cli/api/transport.test.ts', tier: 'main' },
  { prefix: 'src/features/', part: '/e2e/main/', tier: 'main', isRetried: true },
  { prefix: 'src/features/', part: '/e2e/', tier: 'faults', isRetried: true },
  { prefix: 'src/', tier: 'fast' },
  { prefix: 'web/', tier: 'fast' },
  { prefix: 'test/formats/', tier: 'fast' },
  { prefix: 'test/sim/', tier: 'fast' },
  { prefix: 'test/soak/', tier: 'fast' },
  { prefix: 'test/tidy/', tier: 'fast' },
  { prefix: 'test/conformance/', tier: 'main' },
  { prefix: 'test/rig/', tier: 'main' },
  { prefix: 'test/e2e/', tier: 'main', isRetried: true },
  { prefix: 'test/faults/', tier: 'faults', isRetried: true },
  { prefix: 'test/compatibility/', tier: 'faults', isRetried: true },
  { prefix: 'test/journeys/', tier: 'faults' },
  { prefix: 'test/scenarios/', tier: 'faults' },
  { prefix: 'test/security/', tier: 'faults' },
  { prefix: 'test/fuzz/', tier: 'faults' },
  { prefix: 'test/broken/', tier: 'faults' },
  { prefix: 'test/long/', part: 'journey', tier: 'long' },
  { prefix: 'test/long/', part: '/shop-', tier: 'long' },
  { prefix: 'test/long/', part: '/sim-', tier: 'long' },
  { prefix: 'test/long/access/', part: '-series', tier: 'long' },
  { prefix: 'test/long/', part: '/raft-log-series', tier: 'long' },
  { prefix: 'test/long/', part: '/process-series', tier: 'long' },
  { prefix: 'test/long/', tier: 'long', isRetried: true },
];

/** The long files that run at the same time share these slots. Most files take one. */
export const SLOTS = 4;

/**
 * The long files that take more than one slot, or about `minutes`, so that they have to start first.
 * A file takes all slots if it checks what a machine manages within a time.
 */
const HEAVY = {
  'shop-pair': { minutes: 60, slots: SLOTS },
  'shop-images': { minutes: 16 },
  'nested-host-folders': { minutes: 13 },
  'shop-rollouts': { minutes: 10 },
  'backup-history': { minutes: 9 },
  'compose-journey': { minutes: 8, slots: 2 },
  'shop-fleet': { minutes: 7, slots: 2 },
  'sim-offline-shop': { minutes: 7 },
  'key-rotation': { minutes: 6 },
  packages: { minutes: 6 },
  podman: { minutes: 6 },
  'shop-network': { minutes: 6 },
  'backup-faults': { minutes: 5 },
  'default-backups': { minutes: 5 },
  'backup-recovery': { minutes: 5 },
  'hostile-series': { minutes: 5, slots: 2 },
  release: { minutes: 5 },
  'shop-disaster': { minutes: 4 },
  'broken-journeys': { minutes: 3, slots: 2 },
  'formation-experiment': { minutes: 3, slots: 3 },
  'oci-guest': { minutes: 3, slots: 2 },
  'busy-leader': { minutes: 1, slots: SLOTS },
  'join-storm': { minutes: 1, slots: SLOTS },
};

/**
 * All test files, as `{ path, tier, isRetried }`, with paths relative to the checkout. A long file
 * also has `shard`, `slots` and `minutes`. Throws for a file that no command would run.
 */
export function listTests() {
  return ['src', 'test', 'web']
    .flatMap((top) =>
      readdirSync(join(root, top), { recursive: true }).map((path) => `${top}/${path}`),
    )
    .filter((path) => path.endsWith('.test.ts'))
    .sort()
    .map(describeTest);
}

function describeTest(path) {
  // Files directly in test/ check the documentation and the benchmarks.
  if (/^test\/[^/]+$/.test(path)) return { path, tier: 'fast', isRetried: false };
  const row = TIERS.find(({ part = '', prefix }) => path.startsWith(prefix) && path.includes(part));
  if (!row) throw new Error(`${path} is in no tier. Add its folder to scripts/steps/tiers.mjs.`);
  const test = { path, tier: row.tier, isRetried: row.isRetried ?? false };
  if (row.tier !== 'long') return test;
  const [, shard, name] = /^test\/long\/([^/]+)\/(.+)\.test\.ts$/.exec(path) ?? [];
  if (!shard) throw new Error(`${path} is in no shard. Move it to a folder in test/long/.`);
  return { ...test, shard, slots: 1, minutes: 0, ...HEAVY[name] };
}

/** Each folder in test/long/ is a shard. */
export function listShards() {
  return readdirSync(join(root, 'test/long'), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name);
}

/**
 * The tests of `tiers`, or of all tiers if that is null, which match one of `words`. A word is a
 * part of a path or, if only the long tier is chosen, the name of a shard.
 */
export function chooseTests(tiers, words) {
  const tests = listTests().filter(({ tier }) => tiers?.includes(tier) ?? true);
  const shards = tiers?.includes('long') ? listShards() : [];
  const isMatch = ({ path, shard }, word) =>
    shards.includes(word) ? shard === word : path.includes(toRelative(word));
  const unmatched = words.find((word) => !tests.some((test) => isMatch(test, word)));
  if (unmatched !== undefined)
    throw new Error(`No test file ${tiers ? 'of this tier ' : ''}matches "${unmatched}".`);
  return tests.filter((test) => words.length === 0 || words.some((word) => isMatch(test, word)));
}

/** A shell or an editor may complete a path with `./` or with the folder of the checkout. */
function toRelative(word) {
  return word.replace(`${root}/`, '').replace(/^\.\//, '');
}
