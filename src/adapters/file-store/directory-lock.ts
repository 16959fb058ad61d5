/**
 * Locks a directory for one process. The lock is a listening Unix socket in the directory, which
 * the kernel closes when the process exits for any reason. Only a user who can write to the
 * directory can take the lock.
 *
 * Each process first listens on a socket file with a unique name and then looks for others, so of
 * two processes that start together, at least one sees the other. A file on which no process
 * listens belongs to a process that has exited, and can be removed because names are never reused.
 * The name shows the state of its process:
 *
 *  - held: the process has the lock. Processes that start later give up.
 *  - claimed: the process is still looking for others. The one whose name sorts first continues,
 *    and the others retry a moment later.
 *
 * A socket file has a temporary name until its process listens. A crash before that leaves the file
 * behind, so the next process to hold the lock removes all files with temporary names. A starting
 * process that loses its file gives up.
 */
import { randomBytes } from 'node:crypto';
import { type FileHandle, open, readdir, rename, rm } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { CodedError } from '../../core/model/errors.ts';
import { dial } from '../../io/dial.ts';
import { systemCode } from '../../io/system-code.ts';
import { codedFileError } from './files.ts';

const PREFIX = '.lock-';
const UNFINISHED = '.lock.new-';
const HELD = 'held';
/**
 * A process that is suspended by a signal accepts connections but does not respond. It counts as
 * holding the lock.
 */
const RESPONSE_TIMEOUT_MS = 1_000;
const PAUSE_MS = 20;

export function isLockFile(name: string): boolean {
  return name.startsWith(PREFIX) || name.startsWith(UNFINISHED);
}

/**
 * Locks the directory, and resolves with a function that releases the lock. Rejects immediately
 * with `data_dir_locked` if another process holds it.
 */
export async function lockDirectory(directory: string): Promise<() => Promise<void>> {
  const handle = await open(directory, 'r').catch((error: unknown) => {
    throw codedFileError(error);
  });
  try {
    const claim = await claimDirectory(shortPathOf(directory, handle));
    if (claim === null) throw new CodedError('data_dir_locked', directory);
    return async () => {
      await claim.end();
      await handle.close();
    };
  } catch (error) {
    await handle.close();
    throw codedFileError(error);
  }
}

/** Creates no file, and removes the locks of processes that have exited. */
export async function isLockedByOther(directory: string): Promise<boolean> {
  const handle = await open(directory, 'r');
  const others = await findOthers(shortPathOf(directory, handle), '').finally(() => handle.close());
  return others.length > 0;
}

/**
 * Returns a short path to the open directory, through /proc on Linux, because socket paths are
 * limited to about a hundred characters.
 */
function shortPathOf(directory: string, { fd }: FileHandle): string {
  return process.platform === 'linux' ? `/proc/self/fd/${fd}` : directory;
}

/** Returns null if another process has the lock. */
async function claimDirectory(place: string): Promise<Claim | null> {
  let claim = await Claim.open(place);
  try {
    while (claim !== null) {
      const own = claim.name;
      const others = await findOthers(place, own);
      if (others.length === 0) {
        claim.isHeld = true;
        await removeUnfinished(place);
        return claim;
      }
      const isTaken = others.some(({ isHeld }) => isHeld);
      const isFirst = others.every(({ name }) => own < name);
      if (isTaken || !isFirst) await claim.end();
      if (isTaken) return null;
      await delay(PAUSE_MS);
      if (!isFirst) claim = await Claim.open(place);
    }
    return null;
  } catch (error) {
    await claim?.end();
    throw error;
  }
}

async function removeUnfinished(place: string): Promise<void> {
  const names = (await readdir(place)).filter((name) => name.startsWith(UNFINISHED));
  await Promise.all(names.map((name) => rm(`${place}/${name}`, { force: true })));
}

class Claim {
  readonly name: string;
  isHeld = false;
  readonly #place: string;
  readonly #server: Server;

  private constructor(place: string, id: string) {
    this.name = `${PREFIX}${id}`;
    this.#place = place;
    this.#server = createServer((connection) => {
      connection.on('error', () => connection.destroy());
      connection.end(this.isHeld ? HELD : '');
    });
  }

  /**
   * Listens on a new socket file in the directory `place`. The file gets its final name only once
   * the process is listening, or it would look stale. Returns null if another process holds the
   * lock and has removed the file.
   */
  static async open(place: string): Promise<Claim | null> {
    const id = randomBytes(8).toString('hex');
    const claim = new Claim(place, id);
    const unfinished = `${place}/${UNFINISHED}${id}`;
    await new Promise<void>((resolve, reject) => {
      claim.#server.once('error', reject);
      claim.#server.listen({ path: unfinished, exclusive: true }, resolve);
    });
    claim.#server.unref();
    try {
      await rename(unfinished, `${place}/${claim.name}`);
      return claim;
    } catch (error) {
      // Closing the server removes its file too.
      await claim.end();
      if (systemCode(error) === 'ENOENT') return null;
      throw error;
    }
  }

  async end(): Promise<void> {
    await rm(`${this.#place}/${this.name}`, { force: true });
    if (this.#server.listening) await new Promise((resolve) => this.#server.close(resolve));
  }
}

interface OtherClaim {
  readonly name: string;
  readonly isHeld: boolean;
}

async function findOthers(place: string, own: string): Promise<readonly OtherClaim[]> {
  const names = (await readdir(place)).filter((name) => name.startsWith(PREFIX) && name !== own);
  const others = await Promise.all(names.map((name) => ask(place, name)));
  return others.filter((other) => other !== null);
}

/** Asks the process for its state. If no process listens, removes the file and returns null. */
async function ask(place: string, name: string): Promise<OtherClaim | null> {
  const path = `${place}/${name}`;
  const answer = await new Promise<string | null>((resolve) => {
    let text = '';
    const connection = dial({ path });
    connection.setEncoding('utf8').on('data', (part) => {
      text += part;
    });
    connection.setTimeout(RESPONSE_TIMEOUT_MS, () => {
      resolve(HELD);
      connection.destroy();
    });
    connection.once('end', () => resolve(text));
    connection.once('error', (error) =>
      resolve(['ECONNREFUSED', 'ENOENT'].includes(systemCode(error)) ? null : HELD),
    );
  });
  if (answer !== null) return { name, isHeld: answer === HELD };
  await rm(path, { force: true });
  return null;
}
