import { existsSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { until } from '../../../../test/rig/until.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import type { ConversionSteps } from '../core/conversion-job.ts';
import { composeLimits } from '../core/limits.ts';
import { ConversionRunner } from './conversion-runner.ts';

/** A converter with any defect: it runs the name of the project, and responds with its own id. */
const PROGRAM = `
const respond = (value) => fs.writeFileSync(3, JSON.stringify(value) + '\\n');
respond({});
readline.createInterface({ input: process.stdin }).on('line', (line) =>
  respond({ outcome: eval(JSON.parse(line).source.project), used: [String(process.pid)] }));`;

let clock: VirtualClock;
let runner: ConversionRunner;
let hasPrinted: boolean;

function* convert(project: string): ConversionSteps<string | undefined> {
  return (yield { source: { project, files: [], labels: {} }, variables: {} }).used[0];
}

const failure = (text: RegExp) => ({ details: [{ message: expect.stringMatching(text) }] });

beforeEach(() => {
  clock = new VirtualClock();
  hasPrinted = false;
  const warn = () => {
    hasPrinted = true;
  };
  runner = new ConversionRunner({ clock, logger: { warn } }, ['-e', PROGRAM]);
});
afterEach(() => runner.stop());

describe('compose/isolated-conversion', () => {
  it.each([
    ['for (const all = []; ; ) all.push(Array(1e6).fill(1))', /out of memory/],
    [`'a'.repeat(${composeLimits.composeResultBytes})`, /wrote more than 16 MiB/],
  ])('%s fails alone', async (project, reason) => {
    const [hostile, next] = [runner.run(convert(project)), runner.run(convert(''))];
    await expect(hostile).rejects.toMatchObject(failure(reason));
    expect(await next).toMatch(/^\d+$/);
  });

  it('an endless conversion times out', async () => {
    const hostile = runner.run(convert('fs.writeSync(2, "."); for (;;);'));
    await until('the conversion runs', () => hasPrinted, 30_000);
    clock.advance(composeLimits.composeTimeoutMs);
    await expect(hostile).rejects.toMatchObject(failure(/did not respond within 30 s/));
  });
});

it('a process receives a source once for consecutive jobs, and a new process again', async () => {
  const program = PROGRAM.replace(/outcome: .*\]/, "used: [String('source' in JSON.parse(line))]");
  runner = new ConversionRunner({ clock, logger: { warn: () => undefined } }, ['-e', program]);
  const [one, other] = ['one', 'other'].map((project) => ({ project, files: [], labels: {} }));
  function* send(...sources: (typeof one)[]): ConversionSteps<string> {
    const sent: string[] = [];
    for (const source of sources) if (source) sent.push(...(yield { source, variables: {} }).used);
    return sent.join();
  }
  expect(await runner.run(send(one, one, other, one, one))).toBe('true,false,true,true,false');
  clock.advance(60_000);
  expect(await runner.run(send(one))).toBe('true');
});

it('jobs share a process, which exits when it is idle', async () => {
  const pid = await runner.run(convert(''));
  expect(await runner.run(convert(''))).toBe(pid);
  clock.advance(60_000);
  await until('the process exits', () => !existsSync(`/proc/${pid}`), 30_000);
  expect(await runner.run(convert(''))).not.toBe(pid);
});
