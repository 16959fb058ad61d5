/** Assigns each test file to a tier, and says whether it may be retried (ADR 0060). */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './root.mjs';

/**
 * The first row that matches a file's path applies. Only ordinary end-to-end tests are
 * retried: any other failure is either deterministic or too serious to dismiss.
 */
const TIERS = [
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
  { prefix: 'src/drivers/agent/node-devices.test.ts', tier: 'main' },
  { prefix: 'src/cli/api/transport.test.ts', tier: 'main' },
  { prefix: 'src/features/', folder: '/e2e/main/', tier: 'main', isRetried: true },
  { prefix: 'src/features/', folder: '/e2e/', tier: 'faults', isRetried: true },
  { prefix: 'src/', tier: 'fast' },
  { prefix: 'web/', tier: 'fast' },
  { prefix: 'test/formats/', tier: 'fast' },
  { prefix: 'test/sim/', tier: 'fast' },
  { prefix: 'test/soak/', tier: 'fast' },
  { prefix: 'test/tidy/', tier: 'fast' },
  { prefix: 'test/conformance/', tier: 'main' },
  { prefix: 'test/rig/', tier: 'main' },
  { prefix: 'test/e2e/', tier: 'main', isRetried: true },
  // In the long tier, files with `runsAlone` would time out beside others on two cores.
  { prefix: 'test/journeys/', tier: 'main', runsAlone: true },
  { prefix: 'test/faults/', tier: 'faults', isRetried: true },
  { prefix: 'test/compatibility/', tier: 'faults', isRetried: true },
  { prefix: 'test/security/', tier: 'faults' },
  { prefix: 'test/fuzz/', tier: 'faults' },
  { prefix: 'test/broken/', tier: 'faults' },
  { prefix: 'test/long/broken-journeys.test.ts', tier: 'long', runsAlone: true },
  { prefix: 'test/long/busy-leader.test.ts', tier: 'long', isRetried: true, runsAlone: true },
  { prefix: 'test/long/join-storm.test.ts', tier: 'long', isRetried: true, runsAlone: true },
  { prefix: 'test/long/oci-guest.test.ts', tier: 'long', isRetried: true, runsAlone: true },
  { prefix: 'test/long/shop-fleet.test.ts', tier: 'long', runsAlone: true },
  { prefix: 'test/long/shop-images.test.ts', tier: 'long', runsAlone: true },
  { prefix: 'test/long/shop-', tier: 'long' },
  { prefix: 'test/long/formation-experiment', tier: 'long', isRetried: true, runsAlone: true },
  { prefix: 'test/long/', tier: 'long', isRetried: true },
];

/**
 * All test files, as `{ path, tier, isRetried, runsAlone }`, with paths relative to the checkout. Throws for a
 * file in a folder without a tier, because no command would run it.
 */
export function listTests() {
  return ['src', 'test', 'web']
    .flatMap((top) =>
      readdirSync(join(root, top), { recursive: true }).map((path) => `${top}/${path}`),
    )
    .filter((path) => path.endsWith('.test.ts'))
    .map((path) => {
      // Files directly in test/ check the documentation and the benchmarks.
      if (/^test\/[^/]+$/.test(path)) return { path, tier: 'fast', isRetried: false };
      const row = TIERS.find(
        ({ folder = '', prefix }) => path.startsWith(prefix) && path.includes(folder),
      );
      if (!row)
        throw new Error(`${path} is in no tier. Add its folder to scripts/steps/tiers.mjs.`);
      return { path, tier: row.tier, isRetried: row.isRetried ?? false, runsAlone: row.runsAlone };
    });
}
