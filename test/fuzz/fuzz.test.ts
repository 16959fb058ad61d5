/**
 * Whatever is declared, tendril stays up, others are left alone, and each failure has its reason:
 * `npm run fuzz` tries more.
 */
import { expect, test } from 'vitest';
import { fuzz } from '../fuzz/fuzz.ts';
import { type DockerRig, startDockerRig } from '../rig/docker.ts';

const SPECS = 40;
/** A third of them declare containers, and only these are applied. */
const CONTAINER_SPECS = 15;
/** A failure is narrowed down, on a fresh deployment each time. */
const LIMIT_MS = 900_000;

/**
 * Seeds that have failed, each with what it found. Each defect has a test of its own as well: new
 * values in values.ts change the manifests.
 */
const FOUND: Readonly<Record<number, string>> = {
  74: 'a restart policy without pauses took all of the node, whose reports then came too late',
  153: 'a command word of more than 255 characters ended tendril',
  1039: 'the same as 74, by way of `resetAfter`',
  50176: 'a memory limit that the kernel refuses left the control group behind',
};

async function expectNothingBreaks(
  seeds: readonly number[],
  engine: DockerRig | null,
): Promise<void> {
  for await (const { problem, manifests, command } of fuzz(seeds, { engine }))
    expect.fail(`${problem}\n${JSON.stringify(manifests).slice(0, 10_000)}\n${command}`);
}

const from = (first: number, count: number) =>
  Array.from({ length: count }, (_, index) => first + index);

test('random manifests break nothing', { timeout: LIMIT_MS }, async () => {
  await expectNothingBreaks([...Object.keys(FOUND).map(Number), ...from(1_000_000, SPECS)], null);
});

test('nor do those of containers', { timeout: LIMIT_MS }, async () => {
  const engine = await startDockerRig();
  try {
    await engine.makeBusyboxImage('tendril-test/fuzz:1');
    await expectNothingBreaks(from(2_000_000, CONTAINER_SPECS), engine);
  } finally {
    await engine.stop();
  }
});
