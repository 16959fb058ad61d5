/** The examples of `npm start` that take minutes or need OpenCV. See also demo.test.ts. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { findProcesses } from '../../../src/adapters/shared/linux/proc.ts';

const START = [process.execPath, join(import.meta.dirname, '../../../scripts/run-program.mjs')];
/** Longer than the limit of `--once`, so that the demo reports its own failure. */
const BOUND_MS = 420_000;

/** Also checks that the output fits a terminal, and that no node, simulator or file is left. */
async function runOnce(example: string, wrapper: readonly string[] = []) {
  const TMPDIR = await mkdtemp(join(tmpdir(), 'tendril-example-'));
  onTestFinished(() => rm(TMPDIR, { recursive: true }));
  const [program = '', ...words] = [...wrapper, ...START, 'demo', '--example', example, '--once'];
  const demo = spawn(program, words, { env: { ...process.env, TMPDIR } });
  const [[exitCode], ...streams] = await Promise.all([
    once(demo, 'exit'),
    text(demo.stdout),
    text(demo.stderr),
  ]);
  const output = streams.join('');
  expect(output, output).not.toMatch(/.{81}/);
  expect(findProcesses({ TMPDIR }, null)).toEqual([]);
  expect(await readdir(TMPDIR)).toEqual([]);
  return { exitCode, output };
}

test('camera: detection survives the loss of its camera and its node', {
  timeout: BOUND_MS,
}, async () => {
  const { exitCode, output } = await runOnce('camera');
  expect(exitCode, output).toBe(0);
  expect(output).toContain('has no device belt-camera');
  expect(output.match(/\S+ sees \d+ parcels/g)).toEqual([
    'depot/belt-1 sees 3 parcels',
    'depot/belt-2 sees 5 parcels',
    'depot/belt-1 sees 4 parcels',
  ]);
});

test('consensus: each request has an election, and tasks outlive a replica', {
  timeout: BOUND_MS,
}, async () => {
  const { exitCode, output } = await runOnce('consensus');
  expect(exitCode, output).toBe(0);
  const terms = [...output.matchAll(/term (\d+): \S+ is elected/g)].map(([, term]) => term);
  expect(new Set(terms).size, output).toBe(3);
  expect(output.match(/voted, load +\d+ %/g)?.length).toBeGreaterThanOrEqual(6);
  const nodes = output.match(/(?<=analytics-\d runs on )\S+/g);
  expect(nodes?.sort()).toEqual(['gateway-2', 'gateway-3', 'root']);
  expect(output.match(/report-\S+ succeeded on (?:root|gateway-2)/g)).toHaveLength(6);
});

test('camera: without OpenCV, the error names the package', async () => {
  const hidePackages = 'mount -t tmpfs none /usr/lib/python3/dist-packages && exec "$@"';
  const { exitCode, output } = await runOnce('camera', [
    'unshare',
    '-m',
    'sh',
    '-c',
    hidePackages,
    'sh',
  ]);
  expect(output).toContain('apt-get install python3-opencv');
  expect(exitCode).toBe(1);
});

test('vehicle: the session follows to the nearest city', { timeout: BOUND_MS }, async () => {
  const { exitCode, output } = await runOnce('vehicle');
  expect(exitCode, output).toBe(0);
  expect(output.match(/(?<=only instance is now \S+ on )\w+/g)).toEqual(['cologne']);
  const [, ...counts] = /(\d+) in hamburg, (\d+) in cologne\./.exec(output) ?? [];
  const stored = counts.reduce((sum, count) => sum + Number(count), 0);
  expect(output).toContain(`has sent ${stored} reports, and none has failed`);
});

test('vehicle: without the right to create networks, the error says how to get it', async () => {
  const wrapper = ['setpriv', '--bounding-set', '-sys_admin', '--inh-caps', '-sys_admin'];
  const { exitCode, output } = await runOnce('vehicle', wrapper);
  expect(output).toContain('sudo env "PATH=$PATH" npm start -- --example vehicle');
  expect(exitCode).toBe(1);
});
