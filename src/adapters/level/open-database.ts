/** Opens LevelDB with the options that suit a log, in a directory of its own. */
import { mkdir, open, readdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { systemCode } from '../../io/system-code.ts';
import { damagedLogs } from './damaged-log.ts';
import { damagedTables } from './damaged-tables.ts';
import { codedLevelError } from './level-errors.ts';
import { corrupt, type LogDatabase } from './load.ts';

/**
 * Sized for small machines. Measured over 20,000 entries of 500 bytes with a snapshot every 4,096:
 * resident memory grows by 13 MB less than with the defaults (4 MB write buffer, 8 MB cache), and
 * 10 % more is written. A smaller buffer saves no more memory.
 */
const LEVEL_OPTIONS = {
  keyEncoding: 'buffer',
  valueEncoding: 'buffer',
  /** LevelDB holds up to two of these buffers. */
  writeBufferSize: 1024 * 1024,
  /** A log is read once from start to end, so cached blocks would never be used again. */
  cacheSize: 0,
  /** LevelDB's minimum. A log has few files. */
  maxOpenFiles: 64,
} as const;

/** Creates the directory if it is missing. Its parent has to exist. */
export async function openDatabase(directory: string): Promise<LogDatabase> {
  await refuseHeadless(directory);
  await makeDirectory(directory);
  await restoreSetAside(directory);
  const damaged = await damagedLogs(directory);
  if (damaged.length > 0) throw corrupt(`${damaged.join(', ')} in ${directory} is damaged`);
  const { ClassicLevel } = await import('classic-level');
  return withoutDamagedTables(directory, async () => {
    const database: LogDatabase = new ClassicLevel(directory, LEVEL_OPTIONS);
    await database.open();
    return database;
  });
}

/**
 * Opens the database with its damaged tables renamed. If LevelDB needs one of them, it reports a
 * missing file. Otherwise the table is left over from a write that a crash interrupted, and LevelDB
 * would have deleted it too.
 */
async function withoutDamagedTables(
  directory: string,
  openIt: () => Promise<LogDatabase>,
): Promise<LogDatabase> {
  const damaged = await damagedTables(directory);
  const paths = damaged.map((name) => join(directory, name));
  for (const path of paths) await rename(path, aside(path));
  let database: LogDatabase;
  try {
    database = await openIt();
  } catch (error) {
    for (const path of paths) await rename(aside(path), path);
    if (damaged.length === 0 || codedLevelError(error).code !== 'data_dir_corrupt') throw error;
    throw corrupt(`${damaged.join(', ')} in ${directory} does not match its checksums`);
  }
  for (const path of paths) await rm(aside(path));
  return database;
}

function aside(path: string): string {
  return `${path}.damaged`;
}

/** Restores the names of tables that were still renamed at the time of a crash. */
async function restoreSetAside(directory: string): Promise<void> {
  for (const name of await readdir(directory))
    if (name.endsWith(aside('.ldb')))
      await rename(join(directory, name), join(directory, name.slice(0, -aside('').length)));
}

/**
 * Throws if the directory has data files but no CURRENT file, because LevelDB would then start an
 * empty database and delete them.
 */
async function refuseHeadless(directory: string): Promise<void> {
  const names = await readdir(directory).catch((error: NodeJS.ErrnoException): string[] => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
  if (!names.includes('CURRENT') && names.some((name) => /^\d+\.(ldb|sst|log)$/.test(name)))
    throw corrupt(`${directory} has data files, but its CURRENT file is missing`);
}

async function makeDirectory(directory: string): Promise<void> {
  try {
    await mkdir(directory, { mode: 0o700 });
  } catch (error) {
    if (systemCode(error) === 'EEXIST') return;
    throw error;
  }
  // Sync the parent as well. Otherwise a power cut could remove the new directory, and acknowledged
  // entries with it.
  const parent = await open(dirname(directory), 'r');
  try {
    await parent.sync();
  } finally {
    await parent.close();
  }
}
