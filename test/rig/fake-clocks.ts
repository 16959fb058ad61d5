/** Real processes whose wall clocks a test sets with libfaketime. */
import { existsSync, readdirSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { must } from '../../src/core/base/assert.ts';
import type { Deployment } from './deployment.ts';
import { TendrilProcess } from './tendril-process.ts';

const LIBRARY = readdirSync('/usr/lib')
  .map((folder) => `/usr/lib/${folder}/faketime/libfaketimeMT.so.1`)
  .find(existsSync);

const clockFile = (site: Deployment, name: string) => join(site.directory, `${name}.clock`);

/** The offset of a clock that has just begun to count. */
export const epoch = () => 10 - Math.floor(Date.now() / 1000);

/** Also while the process runs. */
export function setClock(site: Deployment, name: string, offsetS: number): Promise<void> {
  return writeClockOffset(clockFile(site, name), offsetS);
}

/** The environment of a process whose wall clock has the offset in `file`. */
export function fakeClockVariables(file: string): Record<string, string> {
  return {
    LD_PRELOAD: must(LIBRARY, 'an installed libfaketime'),
    FAKETIME_TIMESTAMP_FILE: file,
    FAKETIME_CACHE_DURATION: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
    FAKETIME_FORCE_MONOTONIC_FIX: '0',
    NO_FAKE_STAT: '1',
  };
}

export async function writeClockOffset(file: string, offsetS: number): Promise<void> {
  await writeFile(`${file}.new`, `${offsetS < 0 ? '' : '+'}${offsetS}\n`);
  await rename(`${file}.new`, file);
}

/** Starts a process for the first time. Its clock has to be set before. */
export async function boot(
  site: Deployment,
  name: string,
  port: number | null,
  flags: readonly string[],
): Promise<TendrilProcess> {
  const env = { ...site.env, ...fakeClockVariables(clockFile(site, name)) };
  const directory = join(site.directory, name);
  const firstFlags = ['--name', name, ...flags];
  const node = new TendrilProcess({
    name,
    directory,
    port,
    link: null,
    firstFlags,
    flags: [],
    env,
  });
  site.processes.set(name, node);
  await node.start();
  return node;
}
