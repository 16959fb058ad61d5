/**
 * A disk that loses unsynced data in a power cut: an ext4 file system in a sparse file. It is only
 * ever mounted inside a private mount namespace, so its loop device is released when the last
 * process of that namespace exits, even if the test is killed.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { until } from './until.ts';

const run = promisify(execFile);

/**
 * What a power cut loses:
 *
 *  - `everything`: all changes that were not synced. Recent files disappear.
 *  - `content`: only the unsynced content of files, as when another program's fsync has just
 *    committed the journal. Recent files exist, but are empty.
 */
export type DiskLoss = 'everything' | 'content';

/** EXT4_IOC_SHUTDOWN, and its flags EXT4_GOING_FLAGS_NOLOGFLUSH and EXT4_GOING_FLAGS_LOGFLUSH. */
const SHUT_DOWN = `import fcntl, os, struct, sys
flag = {'everything': 2, 'content': 1}[sys.argv[2]]
fcntl.ioctl(os.open(sys.argv[1], os.O_RDONLY), 0x8004587d, struct.pack('I', flag))`;

/**
 * `noauto_da_alloc` stops ext4 from flushing a file that replaces another, which hides a missing
 * fsync. `nobarrier` saves time: a write that has reached the image survives, as the host stays up.
 */
const MOUNT_OPTIONS = 'loop,noauto_da_alloc,nobarrier,noinit_itable';

export class VolatileDisk {
  readonly #image: string;

  private constructor(image: string) {
    this.#image = image;
  }

  /** Creates a disk in the file `image`, which is empty or has a copy of the folder `content`. */
  static async create(image: string, content?: string): Promise<VolatileDisk> {
    const lazily = 'lazy_itable_init=1,lazy_journal_init=1,nodiscard';
    const files = content === undefined ? [] : ['-d', content];
    await run('mkfs.ext4', ['-q', '-F', '-m', '0', '-E', lazily, ...files, image, '16G']);
    return new VolatileDisk(image);
  }

  async copyTo(image: string): Promise<VolatileDisk> {
    await run('cp', [this.#image, image]);
    return new VolatileDisk(image);
  }

  /**
   * Shell commands that mount the disk at `folder`. They create missing device files, because new
   * loop devices do not appear in a container's `/dev`. They retry, because another test may take
   * the free device first.
   */
  mountScript(folder: string): string {
    return `for attempt in 1 2 3 4 5 none; do
  [ $attempt != none ] || { echo 'cannot mount a loop device: run modprobe loop on the host' >&2; exit 1; }
  device=$(losetup --find | cut -d ' ' -f 1)
  [ -b "$device" ] || mknod "$device" b $(tr : ' ' < "/sys/block/\${device#/dev/}/dev") || true
  if mount -o ${MOUNT_OPTIONS} '${this.#image}' '${folder}'; then break; fi
done`;
  }

  /**
   * Stops all writes to the disk, which the test can see at `path`. Call this before killing its
   * users, because an unmount syncs.
   */
  async cutPower(path: string, loss: DiskLoss): Promise<void> {
    await run('python3', ['-I', '-S', '-c', SHUT_DOWN, path, loss]);
  }

  /** Until then, another mount would join the file system that was shut down. */
  async untilUnmounted(): Promise<void> {
    const isFree = async () => (await run('losetup', ['--associated', this.#image])).stdout === '';
    await until(`${this.#image} is unmounted`, isFree, 60_000);
  }
}
