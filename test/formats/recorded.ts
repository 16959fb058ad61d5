/** Samples from an earlier release. Unlike snapshots, `vitest -u` cannot change them. */
import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

const FOLDER = join(import.meta.dirname, 'golden/recorded');

type SampleContent = string | Uint8Array;

/** Returns the sample. `create` runs only to record a missing one, with `TENDRIL_RECORD=1`. */
export async function readRecorded(
  name: string,
  create: () => SampleContent | Promise<SampleContent>,
): Promise<Buffer> {
  const path = join(FOLDER, name);
  if (!existsSync(path)) {
    if (process.env.TENDRIL_RECORD !== '1')
      throw new Error(`${path} is missing. To record a new sample, set TENDRIL_RECORD=1.`);
    await mkdir(FOLDER, { recursive: true });
    await writeFile(path, await create());
  }
  return readFile(path);
}

export async function readRecordedText(...args: Parameters<typeof readRecorded>): Promise<string> {
  return (await readRecorded(...args)).toString();
}
