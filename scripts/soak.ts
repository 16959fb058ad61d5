/** A long run of a real deployment: `npm run soak`; `npm run soak -- --help` says how. */
import { chmodSync, cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { REPOSITORY } from '../bench/repository.ts';

const HELP = `npm run soak -- [--hours N] [--seed X]

  --hours N  the duration, for example 8 or 0.25 (default: 1)
  --seed X   chooses the actions and faults (default: a random one)

Ctrl-C ends the run after the present round, and judges it.
`;

export { soak } from '../test/soak/soak.ts';

/** A later build replaces the files in dist/, of which each program loads some only on use. */
function copyBuild(directory: string): void {
  for (const path of ['bin', 'dist', 'package.json'])
    cpSync(join(REPOSITORY, path), join(directory, path), { recursive: true });
  symlinkSync(join(REPOSITORY, 'node_modules'), join(directory, 'node_modules'));
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      hours: { type: 'string', default: '1' },
      seed: { type: 'string', default: String(Math.floor(Math.random() * 2 ** 30)) },
      help: { type: 'boolean', default: false },
    },
  });
  const [hours, seed] = [Number(values.hours), Number(values.seed)];
  if (values.help || !(hours > 0) || !Number.isSafeInteger(seed)) {
    process.stdout.write(HELP);
    return values.help ? 0 : 2;
  }
  const directory = mkdtempSync(join(tmpdir(), `tendril-soak-${seed}-`));
  chmodSync(directory, 0o755); // instances have users of their own
  const build = join(directory, 'build');
  copyBuild(build);
  const { soak }: typeof import('./soak.ts') = await import(
    pathToFileURL(join(build, 'dist/soak.js')).href
  );
  const interrupt = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => interrupt.abort());
  console.log(`Seed ${seed}, for ${hours} h, in ${directory}`);
  try {
    await soak({
      seed,
      directory,
      durationMs: hours * 3_600_000,
      program: join(build, 'bin/tendril'),
      tell: console.log,
      signal: interrupt.signal,
    });
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    console.error(`FAILED: npm run soak -- --hours ${hours} --seed ${seed}`);
    console.error(`The logs, samples and data directories are in ${directory}`);
    return 1;
  }
  rmSync(directory, { recursive: true });
  console.log('PASSED');
  return 0;
}

// The copy of this file is loaded only for its export.
if (process.argv[1] === import.meta.filename) process.exitCode = await main();
