/**
 * Reads the headers of kernels and disk images, and creates the overlay of a disk.
 *
 *  - vm/untrusted-images: QEMU opens no file that an image refers to. No program reads an image
 *    with tendril's privileges, except for the few fields that are read here.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { chmod, chown, open } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { replaceWith } from '../../../io/replace-file.ts';
import { withoutFiles } from '../../shared/linux/close-files.ts';
import { fileFailure } from '../../shared/linux/io-errors.ts';
import type { RunAs } from '../launcher.ts';
import { type DiskFormat, OVERLAY } from './qemu-arguments.ts';
import { isSolo5WithoutNetwork } from './solo5-manifest.ts';
import { findOnNode, type GuestArchitecture } from './vm-runtime.ts';

/**
 * How much of a kernel is read to identify it. A Multiboot header can be anywhere in the first 8
 * KiB.
 */
const HEADER_BYTES = 8192;
const MULTIBOOT_MAGIC = Buffer.from('02b0ad1b', 'hex');
const GZIP_MAGIC = '\x1f\x8b';
const SECTOR_BYTES = 512;

/** Offsets in the header (docs/interop/qcow2 of QEMU). */
const QCOW2 = { version: 4, backingFile: 8, size: 24, incompatibleFeatures: 72 } as const;
const QCOW2_MAGIC = 'QFI\xfb';
const EXTERNAL_DATA_FILE = 4n;

/** Offsets in the header (Documentation/arch/x86/boot.rst of Linux). */
const LINUX = { magic: 0x202, version: 0x206, address: 0x258, size: 0x260 } as const;
const LINUX_VERSION_WITH_SIZE = 0x20a;

export interface KernelImage {
  readonly isLinux: boolean;
  /**
   * The memory that the kernel needs to decompress itself, or 0 if unknown. With less, it fails
   * without printing anything.
   */
  readonly neededBytes: number;
  /** Set if the kernel does not boot on a machine with a network card. */
  readonly refusesNetwork?: boolean;
}

export interface DiskImage {
  readonly format: DiskFormat;
  /** The size of the disk as the guest sees it. */
  readonly bytes: number;
}

/**
 * Identifies a kernel by the magic numbers of the boot protocols. On x86-64, rejects other files
 * with `invalid_manifest`, because QEMU would treat them as a very old Linux and the guest would
 * hang silently.
 */
export async function inspectKernel(
  path: string,
  architecture: GuestArchitecture,
): Promise<KernelImage> {
  const { data: header } = await readPart(path);
  // For arm64, QEMU also loads compressed kernels and plain machine code.
  if (architecture === 'aarch64') {
    const isLinux = hasText(header, 0x38, 'ARM\x64') || hasText(header, 0, GZIP_MAGIC);
    return { isLinux, neededBytes: 0 };
  }
  if (hasText(header, LINUX.magic, 'HdrS')) {
    const hasSize = header.readUInt16LE(LINUX.version) >= LINUX_VERSION_WITH_SIZE;
    const end = header.readUInt32LE(LINUX.address) + header.readUInt32LE(LINUX.size);
    return { isLinux: true, neededBytes: hasSize ? end : 0 };
  }
  if (hasText(header, 0, '\x7fELF') || header.includes(MULTIBOOT_MAGIC)) {
    const read = async (position: number, bytes: number) =>
      (await readPart(path, position, bytes)).data;
    return {
      isLinux: false,
      neededBytes: 0,
      refusesNetwork: await isSolo5WithoutNetwork(header, read),
    };
  }
  throw new CodedError(
    'invalid_manifest',
    'spec.kernel: the file is not an x86-64 kernel; expected Linux, ELF or Multiboot',
  );
}

/**
 * Reads the format and size of a disk image. Any file that is not qcow2 is treated as a raw image.
 * Rejects with `invalid_manifest`.
 */
export async function inspectDisk(path: string): Promise<DiskImage> {
  const { data: header, size } = await readPart(path);
  const isQcow2 = hasText(header, 0, QCOW2_MAGIC);
  const hasDataFile =
    header.readUInt32BE(QCOW2.version) >= 3 &&
    (header.readBigUInt64BE(QCOW2.incompatibleFeatures) & EXTERNAL_DATA_FILE) !== 0n;
  if (isQcow2 && (hasDataFile || header.readBigUInt64BE(QCOW2.backingFile) !== 0n))
    throw new CodedError(
      'invalid_manifest',
      'spec.disk: the image refers to another file; flatten it with `qemu-img convert`',
    );
  const bytes = isQcow2 ? Number(header.readBigUInt64BE(QCOW2.size)) : size;
  if (bytes > limits.vmDiskBytes)
    throw new CodedError(
      'invalid_manifest',
      `spec.disk: the disk is larger than ${limits.vmDiskBytes / 2 ** 40} TiB`,
    );
  const format = isQcow2 ? 'qcow2' : 'raw';
  return { format, bytes: Math.ceil(bytes / SECTOR_BYTES) * SECTOR_BYTES };
}

/**
 * Creates the writable overlay for the instance's disk, unless an earlier run left one. The file is
 * outside the working folder, so the instance can write to it but cannot replace it.
 */
export async function provideOverlay({ bytes }: DiskImage, runAs: RunAs): Promise<void> {
  const { folders, hostPath, user } = runAs;
  const overlay = hostPath(join(folders.work, OVERLAY));
  try {
    if (!existsSync(overlay)) await createEmptyImage(overlay, bytes);
    if (user !== null) await chown(overlay, process.getuid?.() ?? 0, user.gid);
    await chmod(overlay, user === null ? 0o600 : 0o660);
  } catch (error) {
    throw fileFailure(error, overlay);
  }
}

async function createEmptyImage(path: string, bytes: number): Promise<void> {
  const qemuImg = findOnNode('qemu-img');
  if (qemuImg === null)
    throw new CodedError('runtime_missing', 'qemu-img is not installed (package qemu-utils)');
  const [shell = '', ...words] = withoutFiles();
  await replaceWith(path, (draft) => {
    const command = [qemuImg, 'create', '-q', '-f', 'qcow2', draft, String(bytes)];
    return promisify(execFile)(shell, [...words, ...command], { env: { LC_ALL: 'C' } });
  });
}

/** Returns a part of the file, padded with zeros, and the size of the whole file. */
async function readPart(
  path: string,
  position = 0,
  bytes = HEADER_BYTES,
): Promise<{ data: Buffer; size: number }> {
  try {
    const file = await open(path);
    try {
      const { buffer } = await file.read(Buffer.alloc(bytes), 0, bytes, position);
      return { data: buffer, size: (await file.stat()).size };
    } finally {
      await file.close();
    }
  } catch (error) {
    throw fileFailure(error, path);
  }
}

function hasText(header: Buffer, offset: number, text: string): boolean {
  return header.toString('latin1', offset, offset + text.length) === text;
}
