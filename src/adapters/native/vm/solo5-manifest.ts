/**
 * Reads the manifest of a Solo5 unikernel, the ELF note that lists its devices (include/mft_abi.h
 * of Solo5). Solo5 aborts at boot if it finds a network card that the manifest does not declare.
 */

/** Offsets in a 64-bit ELF header, and in a program header (elf(5)). */
const ELF = { programHeaders: 0x20, count: 0x38 } as const;
const PROGRAM_HEADER = { bytes: 56, offset: 8 } as const;
const ELF64_MAGIC = '\x7fELF\x02';
const PT_NOTE = 4;

/** Offsets in the note. Its type is followed by its name. */
const NOTE = { type: 8, version: 24, count: 28, entries: 32 } as const;
const NOTE_TYPE_AND_NAME = 'MFT1Solo5\0';
const ENTRY = { bytes: 104, type: 68 } as const;
const ENTRIES_MAX = 64;
const NETWORK_DEVICE = 2;

/**
 * Whether the file is a Solo5 unikernel that declares no network device. `header` is the start of
 * the file, and `read` pads its result with zeros, so a damaged file counts as another kernel.
 */
export async function isSolo5WithoutNetwork(
  header: Buffer,
  read: (position: number, bytes: number) => Promise<Buffer>,
): Promise<boolean> {
  for (const position of findNotes(header)) {
    const note = await read(position, NOTE.entries + ENTRIES_MAX * ENTRY.bytes);
    const id = note.toString('latin1', NOTE.type, NOTE.type + NOTE_TYPE_AND_NAME.length);
    const count = note.readUInt32LE(NOTE.count);
    if (id !== NOTE_TYPE_AND_NAME || note.readUInt32LE(NOTE.version) !== 1 || count > ENTRIES_MAX)
      continue;
    const typeOf = (at: number) => note.readUInt32LE(NOTE.entries + at * ENTRY.bytes + ENTRY.type);
    return !Array.from({ length: count }, (_, at) => typeOf(at)).includes(NETWORK_DEVICE);
  }
  return false;
}

/** Yields the file position of each note segment whose program header is within `header`. */
function* findNotes(header: Buffer): Generator<number> {
  if (header.toString('latin1', 0, ELF64_MAGIC.length) !== ELF64_MAGIC) return;
  const start = Number(header.readBigUInt64LE(ELF.programHeaders));
  const end = Math.min(
    start + header.readUInt16LE(ELF.count) * PROGRAM_HEADER.bytes,
    header.length,
  );
  for (let at = start; at + PROGRAM_HEADER.bytes <= end; at += PROGRAM_HEADER.bytes) {
    const position = Number(header.readBigUInt64LE(at + PROGRAM_HEADER.offset));
    if (header.readUInt32LE(at) === PT_NOTE && position < 2 ** 32) yield position;
  }
}
