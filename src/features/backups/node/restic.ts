/**
 * A restic repository on this node. A snapshot contains the folder `/data`, in the layout of
 * `draftPathOf`. The caller runs one operation at a time, so restic's own locks are thrown away.
 */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdir, readdir, realpath, rm, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import {
  runInSandbox,
  type SandboxMount,
  type SandboxRequest,
  ToolFailure,
} from '../../../adapters/native/linux/data-sandbox.ts';
import { must } from '../../../core/base/assert.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { draftPathOf } from '../../../ports/volume-folders.ts';
import { REPOSITORY_FILE, type SnapshotCopy } from '../core/snapshot.ts';

/** restic has saved a snapshot, but could not read every file. */
const INCOMPLETE_EXIT_CODE = 3;

/** restic retries each file for a minute, which helps with a network but not with a local disk. */
const RETRY_NOTICE = 'returned error, retrying after';

/** Trades some speed for memory, which a small box has less of. */
const TUNING = { GOGC: '40', GOMAXPROCS: '2', GOMEMLIMIT: '150MiB', RESTIC_PACK_SIZE: '8' };

/** restic 0.14 restores holes as zeros, so the snapshot lists the files that had any. */
const BACKUP = `
find /data -ignore_readdir_race -type f -size +64k -printf '%S %p\\0' 2>/dev/null |
  sed -Ezn 's/^(0[^ ]*|[^ ]*e-[0-9]+) //p' | head -zn 2000 >/data/sparse-files
exec restic --no-cache --quiet backup "$@" /data`;

/** Prints one character for each device file, which no service may get from a snapshot. */
const RESTORE = `
if restic restore --help | grep -q -e --sparse; then set -- --sparse "$@"; fi
restic --no-cache --no-lock --quiet restore --target / "$@" >/dev/null
find /data \\( -type b -o -type c \\) -delete -printf x
[ ! -f /data/sparse-files ] || xargs -0r sh -c 'for file; do
  [ -f "$file" ] && touch -r "$file" /tmp/times && fallocate -d "$file" && touch -r /tmp/times "$file"
done; true' holes </data/sparse-files`;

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
    await this.#run('exec restic --no-cache init --repository-version 2', [], { signal });
  }

  /** Resolves with the id of the new snapshot. */
  async backUp({ host, isLive, mounts, parent }: BackupPass, signal: AbortSignal): Promise<string> {
    const before = await this.listSnapshots();
    const since = parent && before.includes(parent) ? ['--parent', parent] : ['--force'];
    const request = { isUrgent: !isLive, mounts, signal };
    await this.#run(BACKUP, ['--host', host, ...since], request).catch((error) => {
      const isIncomplete = error instanceof ToolFailure && error.exitCode === INCOMPLETE_EXIT_CODE;
      if (!isIncomplete || !isLive || /input\/output error/i.test(error.errors)) throw error;
    });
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
      const isUnreadable =
        error instanceof ToolFailure && error.code !== 'disk_full' && error.exitCode === 1;
      if (!isUnreadable) throw error;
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

  listSnapshots(): Promise<string[]> {
    return readdir(join(this.directory, 'snapshots'));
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
      if (error instanceof CodedError && !(error instanceof ToolFailure && error.exitCode === 1))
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
    });
  }
}
