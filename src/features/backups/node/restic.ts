/**
 * A restic repository on this node. A snapshot contains the folder `/data`, in the layout of
 * `draftPathOf`. The caller runs one operation at a time, so restic's own locks are thrown away.
 */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdir, readdir, realpath, rm, stat, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import {
  runInSandbox,
  type SandboxMount,
  type SandboxRequest,
  ToolFailure,
} from '../../../adapters/native/linux/data-sandbox.ts';
import { detectRestic } from '../../../adapters/native/linux/restic-version.ts';
import { must } from '../../../core/base/assert.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { systemCode } from '../../../io/system-code.ts';
import { draftPathOf } from '../../../ports/volume-folders.ts';
import { REPOSITORY_FILE, type SnapshotCopy } from '../core/snapshot.ts';
import { createKeyFile } from './restic-key.ts';

/** restic has saved a snapshot, but could not read every file. */
const INCOMPLETE_EXIT_CODE = 3;

/**
 * restic cannot read the repository. Since 0.17, a missing `config` gives 10 and a wrong password
 * or a lost key 12, instead of 1. A lock (11) or a signal says nothing about the repository.
 */
const DAMAGE_EXIT_CODES: readonly (number | null)[] = [1, 10, 12];

/** restic retries each file for a minute, which helps with a network but not with a local disk. */
const RETRY_NOTICE = 'returned error, retrying after';

/** Trades some speed for memory, which a small box has less of. */
const TUNING = { GOGC: '40', GOMAXPROCS: '2', GOMEMLIMIT: '150MiB', RESTIC_PACK_SIZE: '8' };

const CREATE = `restic --no-cache init --repository-version 2 >/dev/null
restic --no-cache --no-lock --quiet cat masterkey
rm /repository/keys/*`;

/** One character, for sed (RFC 3629, section 4). */
const UTF8 = [
  String.raw`[\x01-\x7f]|[\xc2-\xdf][\x80-\xbf]`,
  String.raw`(\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f])[\x80-\xbf]`,
  String.raw`(\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2}`,
].join('|');

/**
 * The snapshot lists what an old restic would restore wrongly, whichever version takes it: files
 * with holes (before 0.15), and links whose target is not UTF-8 (before 0.16).
 */
const BACKUP = `
find /data -ignore_readdir_race -type f -size +64k -printf '%S %p\\0' 2>/dev/null |
  sed -Ezn 's/^(0[^ ]*|[^ ]*e-[0-9]+) //p' | head -zn 2000 >/data/sparse-files
find /data -ignore_readdir_race -type l -printf '%l\\0%p\\0' 2>/dev/null |
  sed -Ez '/^(${UTF8})*$/{N;d};n' >/data/link-targets
exec restic --no-cache --quiet backup "$@" /data`;

/**
 * Prints one character for each device file, which no service may get from a snapshot. A listed
 * link is skipped if its folder has become a link itself (volumes/folders-stay-apart).
 */
const RESTORE = `
if restic restore --help | grep -q -e --sparse; then set -- --sparse "$@"; fi
restic --no-cache --no-lock --quiet restore --target / "$@" >/dev/null
find /data \\( -type b -o -type c \\) -delete -printf x
[ ! -f /data/sparse-files ] || xargs -0r sh -c 'for file; do
  [ -f "$file" ] && touch -r "$file" /tmp/times && fallocate -d "$file" && touch -r /tmp/times "$file"
done; true' holes </data/sparse-files
[ ! -f /data/link-targets ] || xargs -0rn 2 sh -ec '
  [ -L "$2" ] && [ "$(readlink "$2")" != "$1" ] || exit 0
  cd -P "\${2%/*}"; [ "$PWD" = "\${2%/*}" ] || exit 0
  owner=$(stat -c %u:%g "$2") time=$(stat -c %y "$2"); touch -r . /tmp/times
  ln -sfT -- "$1" "$2"; chown -h "$owner" "$2"; touch -hd "$time" "$2"; touch -r /tmp/times .
' links </data/link-targets`;

export interface BackupPass {
  readonly mounts: readonly SandboxMount[];
  readonly host: string;
  /** Files that have not changed since this snapshot are not read. */
  readonly parent: string | undefined;
  /** Whether programs may delete files meanwhile. */
  readonly isLive: boolean;
}

interface ResticRun extends Partial<SandboxRequest> {
  /** The application is waiting, so restic does not yield the CPU to other programs. */
  readonly isUrgent?: boolean;
}

export interface UnpackOptions {
  /** Compares the written files with the snapshot. */
  readonly rereads?: boolean;
  /** Host folders that are not unpacked. */
  readonly skippedFolders?: readonly string[];
}

export class ResticRepository {
  readonly directory: string;
  readonly password: string;

  constructor(directory: string, password: string) {
    this.directory = directory;
    this.password = password;
  }

  async create(signal: AbortSignal): Promise<void> {
    const masterKey = await this.#run(CREATE, [], { signal });
    const { name, text } = createKeyFile(masterKey, this.password);
    await writeFile(join(this.directory, 'keys', name), text, { mode: 0o400 });
  }

  /** Resolves with the id of the new snapshot. */
  async backUp({ host, isLive, mounts, parent }: BackupPass, signal: AbortSignal): Promise<string> {
    const before = await this.listSnapshots();
    const since = parent && before.includes(parent) ? ['--parent', parent] : ['--force'];
    // The list of links can be longer than the sandbox's scratch space.
    const source = join(await realpath(this.directory), 'link-targets');
    await writeFile(source, '');
    const links = { source, target: '/data/link-targets', isWritable: true };
    const request = { isUrgent: !isLive, mounts: [...mounts, links], signal };
    try {
      await this.#run(BACKUP, ['--host', host, ...since], request);
    } catch (error) {
      const isIncomplete = error instanceof ToolFailure && error.exitCode === INCOMPLETE_EXIT_CODE;
      if (!isIncomplete || !isLive || /input\/output error/i.test(error.errors)) throw error;
    } finally {
      await rm(source, { force: true });
    }
    const added = (await this.listSnapshots()).find((id) => !before.includes(id));
    return must(added, 'the snapshot that restic has saved');
  }

  /**
   * Unpacks a snapshot into an empty folder, and resolves with the number of device files that were
   * left out. Rejects with `snapshot_damaged`.
   */
  async restore(
    id: string,
    draft: string,
    { rereads, skippedFolders = [] }: UnpackOptions,
    signal: AbortSignal,
  ): Promise<number> {
    const patterns = skippedFolders.map((path) => draftPathOf(path).replace(/[\\*?[]/g, '\\$&'));
    const words = [
      ...patterns.map((one) => `--exclude=/data/${one}`),
      ...(rereads ? ['--verify'] : []),
      id,
    ];
    const mounts = [{ source: draft, target: '/data', isWritable: true }];
    const request = { mayCreateDevices: true, mounts, signal };
    try {
      return (await this.#run(RESTORE, words, request, false)).length;
    } catch (error) {
      if (!(error instanceof ToolFailure && isDamage(error))) throw error;
      throw new CodedError(
        'snapshot_damaged',
        error.errors
          .trim()
          .split('\n')[0]
          ?.replace(/, retrying after [^:]*/, ''),
        [],
        error,
      );
    }
  }

  /** Like restic, takes a missing folder for an empty one. */
  listSnapshots(): Promise<string[]> {
    return readdir(join(this.directory, 'snapshots')).catch((error: unknown) =>
      systemCode(error) === 'ENOENT' ? [] : Promise.reject(error),
    );
  }

  /** Deletes all other snapshots and their data. Repacking is rare, because it costs an upload. */
  async pruneTo(kept: readonly string[], signal: AbortSignal): Promise<void> {
    for (const id of await this.listSnapshots())
      if (!kept.includes(id)) await rm(join(this.directory, 'snapshots', id));
    const script = `find /repository -name '*-tmp-*' -delete
exec restic --no-cache --quiet prune --max-unused 25% --max-repack-size 128M`;
    await this.#run(script, [], { signal });
  }

  /** Sorted so that a file comes after the files that it refers to. */
  async listFiles(): Promise<SnapshotCopy['files']> {
    const paths = await readdir(this.directory, { recursive: true });
    const files: SnapshotCopy['files'] = [];
    for (const path of paths.filter((one) => REPOSITORY_FILE.test(one)).sort())
      files.push({ path, bytes: (await stat(join(this.directory, path))).size });
    return files;
  }

  /** Undoes a failed snapshot, which may have used up the disk. */
  async revertTo(files: SnapshotCopy['files']): Promise<void> {
    const kept = new Set(files.map(({ path }) => path));
    for (const { path } of (await this.listFiles()).reverse())
      if (!kept.has(path)) await rm(join(this.directory, path));
    for (const path of await readdir(this.directory, { recursive: true }))
      if (path.includes('-tmp-') || /^(?:locks|tmp)\//.test(path))
        await rm(join(this.directory, path), { recursive: true, force: true });
  }

  /** Has restic look for missing files. With `readsData`, also checks the hash of every file. */
  async isIntact(
    signal: AbortSignal,
    { readsData }: { readonly readsData: boolean },
  ): Promise<boolean> {
    try {
      for (const { path } of readsData ? await this.listFiles() : []) {
        const hash = createHash('sha256');
        for await (const chunk of createReadStream(join(this.directory, path), { signal }))
          hash.update(chunk);
        if (path !== 'config' && hash.digest('hex') !== basename(path)) return false;
      }
      await this.#run('exec restic --no-cache --no-lock --quiet check', [], { signal }, false);
      return true;
    } catch (error) {
      signal.throwIfAborted();
      if (error instanceof CodedError && !(error instanceof ToolFailure && isDamage(error)))
        throw error;
      return false;
    }
  }

  async #run(
    script: string,
    words: readonly string[],
    { isUrgent, mounts = [], ...request }: ResticRun,
    isWritable = true,
  ): Promise<string> {
    if (!hasFoundRestic) await requireRestic(request.signal);
    for (const name of isWritable ? ['locks', 'tmp'] : []) {
      await rm(join(this.directory, name), { recursive: true, force: true });
      await mkdir(join(this.directory, name), { recursive: true, mode: 0o700 });
    }
    const source = await realpath(this.directory);
    return runInSandbox({
      ...request,
      name: 'restic',
      failsAt: RETRY_NOTICE,
      command: [...(isUrgent ? [] : ['nice']), 'sh', '-ec', script, 'sh', ...words],
      mounts: [{ source, target: '/repository', isWritable }, ...mounts],
      env: {
        ...TUNING,
        RESTIC_REPOSITORY: '/repository',
        RESTIC_PASSWORD: this.password,
        TMPDIR: isWritable ? '/repository/tmp' : '/tmp',
      },
    }).catch(async (error: unknown) => {
      if (error instanceof ToolFailure) await requireRestic(request.signal);
      throw error;
    });
  }
}

/** Only the first run waits for the check, because a database may be frozen during the others. */
let hasFoundRestic = false;

/** The failure of a restic that is missing or too old must not count as damage. */
async function requireRestic(signal: AbortSignal | undefined): Promise<void> {
  const { available, detail } = await detectRestic(signal);
  hasFoundRestic = available;
  if (!available) throw new CodedError('volume_failed', detail);
}

function isDamage({ code, errors, exitCode }: ToolFailure): boolean {
  // A truncated `config` makes restic 0.14 panic. Go reports a lack of memory differently.
  return code !== 'disk_full' && (DAMAGE_EXIT_CODES.includes(exitCode) || /^panic: /m.test(errors));
}
