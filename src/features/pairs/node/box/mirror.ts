/**
 * The DRBD device of a box, and the file below it. A partition holds just such a file, because
 * turning off a drive's own cache differs for each kind of drive, and fails for some.
 *
 *  - pairs/write-through: The file has the attribute `S`, so each write below DRBD is durable when
 *    it ends. DRBD acknowledges a write without flushing the other box's caches, so a power cut at
 *    both boxes would otherwise lose the last commits there.
 */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { rm, symlink } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { CodedError } from '../../../../core/model/errors.ts';
import { replaceFile } from '../../../../io/replace-file.ts';
import { mirrorAddressOf } from '../../core/addresses.ts';
import type { BoxId, DiskState, MirrorState } from '../../core/rules.ts';
import { homeOf, RUN_FOLDER } from '../paths.ts';
import type { PairRecord } from './record.ts';
import { run, succeeds } from './run.ts';

export const DRBD_DEVICE = '/dev/drbd0';
const RESOURCE = 'tendril';
const PORT = 7789;
const DEMOTE_ATTEMPTS = 10;
const ALONE = join(RUN_FOLDER, 'may-write-alone');
const DIVERGED = join(RUN_FOLDER, 'diverged');

/** The kernel calls this. After 7, writes continue, and after 1, they stay frozen. */
const HANDLER = `#!/bin/sh
case $1 in
  fence-peer) [ -e ${ALONE} ] && exit 7 || exit 1 ;;
  split-brain) : >${DIVERGED} ;;
esac
`;

const DISK_OPTIONS = [
  '--fencing=resource-and-stonith',
  '--on-io-error=detach',
  // Each write is durable by itself.
  ...['--disk-flushes=no', '--md-flushes=no'],
  // A resync takes what the link gives, and backs off while the application writes.
  ...['--c-plan-ahead=10', '--c-fill-target=2M', '--c-min-rate=4M', '--c-max-rate=200M'],
];
/** A box that is silent for 2.5 s is lost, and so is one whose disk hangs for 21 s. */
const NET_OPTIONS = [
  '--protocol=C',
  ...['--ping-int=1', '--ping-timeout=15', '--timeout=30', '--ko-count=7', '--connect-int=4'],
  '--max-buffers=4096',
];

export interface MirrorReading extends MirrorState {
  readonly isFrozen: boolean;
  /** Null without a connection. */
  readonly peerDisk: DiskState | null;
  readonly percent: number | undefined;
  readonly isDiverged: boolean;
}

const DISK_STATES: Readonly<Record<string, DiskState>> = {
  UpToDate: 'good',
  Consistent: 'good',
  Outdated: 'outdated',
  Inconsistent: 'partial',
  Attaching: 'partial',
  Negotiating: 'partial',
};
const CONNECTED = /^(Connected|StartingSync|WFBitMap|WFSyncUUID|Sync|PausedSync|Verify)/;

/** `text` is the content of /proc/drbd. */
export function parseMirror(text: string): Omit<MirrorReading, 'isDiverged' | 'mayWriteAlone'> {
  const line = /^ 0: cs:(\w+) ro:(\w+)\/(\w+) ds:(\w+)\/(\w+) . ([rs])/m.exec(text) ?? [];
  const [, connection = 'StandAlone', role, peerRole, disk = '', peerDisk = '', flow] = line;
  const isConnected = CONNECTED.test(connection);
  const percent = /sync'ed: {0,3}([\d.]{1,5})%/.exec(text)?.[1];
  return {
    link: isConnected ? 'connected' : connection === 'StandAlone' ? 'off' : 'waiting',
    disk: DISK_STATES[disk] ?? 'failed',
    isPrimary: role === 'Primary',
    isPeerCurrent: isConnected && peerDisk === 'UpToDate',
    isPeerPrimary: peerRole === 'Primary',
    isFrozen: flow === 's',
    peerDisk: isConnected ? (DISK_STATES[peerDisk] ?? 'failed') : null,
    percent: percent === undefined ? undefined : Number(percent),
  };
}

export class Mirror {
  readonly backing: string;
  /** What is left for the file system before DRBD's metadata, in blocks of 4 KiB. */
  readonly blocks: number;
  readonly #record: Pick<PairRecord, 'device' | 'self' | 'settings'>;
  readonly #folder: string;
  #isDiscarding = false;
  #isLimited: boolean | undefined;

  constructor(record: Pick<PairRecord, 'device' | 'self' | 'settings'>) {
    const { bytes, directory } = record.settings;
    this.#record = record;
    this.#folder = join(homeOf(directory), record.device ? 'disk' : '');
    this.backing = join(this.#folder, 'mirror');
    this.blocks = Math.floor((bytes - bytes / 32_768 - 2 ** 20) / 4096);
  }

  read(): MirrorReading {
    // The permission is read first (pairs/open-only-in-sync).
    const mayWriteAlone = existsSync(ALONE);
    const state = parseMirror(readFileSync('/proc/drbd', 'utf8'));
    if (state.link === 'connected' || state.isPrimary) this.#isDiscarding = false;
    if (state.link === 'connected') this.forgetDivergence();
    return { ...state, mayWriteAlone, isDiverged: existsSync(DIVERGED) };
  }

  /** Reserves the whole file, so that other users of the disk cannot make the mirror fail. */
  async allocate(): Promise<void> {
    const { device, settings } = this.#record;
    await this.close();
    const options = ['-q', '-F', '-m', '0', '-N', '16', '-J', 'size=16', '-L', this.#label];
    if (device) await this.#requireOwnOrEmpty(device);
    if (device) await run('mkfs.ext4', ...options, device);
    await this.#mountPartition();
    await rm(this.backing, { force: true });
    writeFileSync(this.backing, '', { mode: 0o600 });
    // A file system that cannot write through must fail now, while the site is still running.
    for (const attribute of ['+S', '-S']) await run('chattr', attribute, this.backing);
    await run('fallocate', '--length', String(settings.bytes), this.backing);
  }

  /** Writes new metadata, with which the disk counts as empty, and opens the mirror. */
  async initialise(): Promise<void> {
    await run('drbdmeta', '--force', '0', 'v08', await this.#openLoop(), 'internal', 'create-md');
    await run('sync', '--file-system', this.#folder);
    await this.open();
  }

  /** Does only what is left to do, so it also attaches a disk again after an error. */
  async open(): Promise<void> {
    // /run may forbid execution, and DRBD takes only a short path.
    const script = join(homeOf(this.#record.settings.directory), 'drbd-handler');
    const link = join(RUN_FOLDER, 'drbd-handler');
    mkdirSync(RUN_FOLDER, { recursive: true, mode: 0o700 });
    if (!existsSync(link)) {
      await replaceFile(script, HANDLER, { mode: 0o700 });
      await rm(link, { force: true });
      await symlink(script, link);
    }
    writeFileSync('/sys/module/drbd/parameters/usermode_helper', link);
    if (!existsSync('/sys/block/drbd0')) {
      await run('drbdsetup', 'new-resource', RESOURCE);
      await run('drbdsetup', 'new-minor', RESOURCE, '0', '0');
    }
    if (this.read().disk !== 'failed') return;
    const loop = await this.#openLoop();
    await run('drbdmeta', '0', 'v08', loop, 'internal', 'apply-al');
    const size = `--size=${this.blocks * 8}s`;
    await run('drbdsetup', 'attach', '0', loop, loop, 'internal', size, ...DISK_OPTIONS);
  }

  async close(): Promise<void> {
    if (existsSync('/sys/block/drbd0')) await run('drbdsetup', 'down', RESOURCE);
    const loop = await this.#findLoop();
    if (loop) await run('losetup', '--detach', loop);
    if (this.#record.device) await succeeds('umount', this.#folder);
  }

  /** Deletes the copy, which has the site's keys. */
  async erase(): Promise<void> {
    await this.close();
    if (!this.#record.device) return rm(this.backing, { force: true });
    const device = await run('findfs', `LABEL=${this.#label}`);
    await run('wipefs', '--all', device);
    await succeeds('blkdiscard', device);
  }

  async connect(partner: BoxId): Promise<void> {
    const discard = this.#isDiscarding ? ['--discard-my-data'] : [];
    await run('drbdsetup', 'connect', RESOURCE, ...this.#ends(partner), ...NET_OPTIONS, ...discard);
  }

  /** Gives up what this box has written since the copies diverged, once it connects again. */
  async discard(partner: BoxId): Promise<void> {
    this.#isDiscarding = true;
    await this.disconnect(partner);
  }

  /** Without `--force`, DRBD would mark this disk as outdated and let the other box continue. */
  async disconnect(partner: BoxId): Promise<void> {
    if (this.read().link !== 'off')
      await run('drbdsetup', 'disconnect', ...this.#ends(partner), '--force');
  }

  /** While the other box could take over, a disk that hangs for 30 s counts as failed. */
  async limitStalls(isLimited: boolean): Promise<void> {
    if (isLimited === this.#isLimited) return;
    await run('drbdsetup', 'disk-options', '0', `--disk-timeout=${isLimited ? 300 : 0}`);
    this.#isLimited = isLimited;
  }

  forgetDivergence(): void {
    rmSync(DIVERGED, { force: true });
  }

  allowAlone(): void {
    writeFileSync(ALONE, '');
  }

  forbidAlone(): void {
    rmSync(ALONE, { force: true });
  }

  async resume(): Promise<void> {
    await run('drbdsetup', 'resume-io', '0');
  }

  /** `isForced` declares a disk current that DRBD does not consider so. */
  async promote(isForced: boolean): Promise<void> {
    await run('drbdsetup', 'primary', '0', ...(isForced ? ['--force'] : []));
  }

  /** The kernel may take a moment to release a file system that has been unmounted. */
  async demote(): Promise<void> {
    for (let attempts = 1; attempts < DEMOTE_ATTEMPTS; attempts++) {
      if (await succeeds('drbdsetup', 'secondary', '0')) return;
      await run('sleep', '1');
    }
    await run('drbdsetup', 'secondary', '0');
  }

  #ends(partner: BoxId): string[] {
    return [this.#record.self.id, partner].map((box) => `${mirrorAddressOf(box)}:${PORT}`);
  }

  /** Not that of a mount, or a read-only one with which a person looks at a diverged copy. */
  async #findLoop(): Promise<string | undefined> {
    const list = await run(
      'losetup',
      '-n',
      '--raw',
      '-O',
      'NAME,RO,AUTOCLEAR',
      '--associated',
      this.backing,
    );
    return /^(\S{1,64}) 0 0$/m.exec(list)?.[1];
  }

  /** Names such as /dev/sda1 can change with each boot. */
  get #label(): string {
    const { self, settings } = this.#record;
    return `pair-${settings.uid.slice(0, 6)}-${self.id}`;
  }

  async #requireOwnOrEmpty(device: string): Promise<void> {
    const found = await run('wipefs', '--noheadings', '--output', 'TYPE,LABEL', device);
    if (found !== '' && !found.includes(this.#label))
      throw new CodedError('conflict', `${device} is no longer empty`);
  }

  async #mountPartition(): Promise<void> {
    const { device } = this.#record;
    if (device && !(await succeeds('mountpoint', '--quiet', this.#folder)))
      await run(
        'mount',
        '--mkdir',
        '-t',
        'ext4',
        '-o',
        'noatime',
        `LABEL=${this.#label}`,
        this.#folder,
      );
  }

  /** Direct I/O syncs a request at once instead of page by page, and needs no free memory. */
  async #openLoop(): Promise<string> {
    await this.#mountPartition();
    const known = await this.#findLoop();
    if (known) return known;
    await run('chattr', '+S', this.backing);
    const loop = await run('losetup', '--find', '--show', '--direct-io=on', this.backing);
    // fstrim would punch holes into the file.
    writeFileSync(`/sys/block/${basename(loop)}/queue/discard_max_bytes`, '0');
    return loop;
  }
}
