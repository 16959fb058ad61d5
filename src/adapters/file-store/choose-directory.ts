/**
 * Chooses the data directory. The launcher loads this file, so it imports no other tendril module.
 */
import { constants } from 'node:fs';
import { access } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { systemCode } from '../../io/system-code.ts';

export interface DirectoryOptions {
  /** The value of `--data-dir`, if given. */
  readonly option?: string | undefined;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/** The parts of the host environment on which the choice depends. Tests provide their own. */
export interface HostEnvironment {
  readonly isRoot: boolean;
  readonly systemDirectory: string;
  homeDirectory(): string;
}

const thisMachine: HostEnvironment = {
  isRoot: process.getuid?.() === 0,
  systemDirectory: '/var/lib/tendril',
  homeDirectory: homedir,
};

/**
 * Chooses, in this order: `--data-dir`, TENDRIL_DATA_DIR, /var/lib/tendril for root if it is
 * writable, the directory of the XDG specification. Returns an absolute path.
 */
export async function chooseDataDirectory(
  { option, environment }: DirectoryOptions,
  machine: HostEnvironment = thisMachine,
): Promise<string> {
  const wanted = option ?? environment.TENDRIL_DATA_DIR;
  if (wanted) return resolve(wanted);
  if (machine.isRoot && (await canWrite(machine.systemDirectory))) return machine.systemDirectory;
  const xdg = environment.XDG_DATA_HOME;
  // The XDG specification requires that relative paths are ignored.
  return xdg && isAbsolute(xdg)
    ? join(xdg, 'tendril')
    : join(machine.homeDirectory(), '.local/share/tendril');
}

async function canWrite(directory: string): Promise<boolean> {
  for (const path of [directory, dirname(directory)]) {
    try {
      await access(path, constants.W_OK);
      return true;
    } catch (error) {
      if (systemCode(error) !== 'ENOENT') return false;
    }
  }
  return false;
}
