/**
 * Builds unikernels without a compiler: a program is a list of steps, and each step is a few
 * machine instructions. The x86 images follow the Multiboot Specification 0.6.96.
 */

/** 32-bit x86 instructions that work at any address. */
export type Instructions = Buffer;

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');

function words(...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 * values.length);
  for (const [at, value] of values.entries()) bytes.writeUInt32LE(value >>> 0, 4 * at);
  return bytes;
}

/** Writes the text to the first serial port. */
export function print(text: string): Instructions {
  const bytes = Buffer.from(text);
  return Buffer.concat([
    ...[hex('e8'), words(bytes.length), bytes], // call over the text, which pushes its address
    hex('5e'), // pop esi
    ...[hex('b9'), words(bytes.length)], // mov ecx, length
    hex('66 ba f803 f3 6e'), // mov dx, 0x3f8; rep outsb
  ]);
}

/** Waits for the next interrupt of the timer, which comes every 55 ms. */
export const pause: Instructions = hex('f4');

export function repeat(count: number, step: Instructions): Instructions {
  return Buffer.concat([
    ...[hex('bb'), words(count)], // mov ebx, count
    step,
    ...[hex('4b 0f 85'), words(-step.length - 7)], // dec ebx; jnz back
  ]);
}

/** From now on, the ACPI chip notes a press of the power button. */
export const enablePowerButton: Instructions = hex('66 ba 0206 66 b8 0001 66 ef'); // out 0x602, 0x100

/** hlt; in ax, 0x600; test ah, 1; jz back */
export const awaitPowerButton: Instructions = hex('f4 66 ba 0006 66 ed f6 c4 01 74 f4');

/** out 0x604, 0x2000. The machine stops a moment later. */
export const powerOff: Instructions = hex('66 ba 0406 66 b8 0020 66 ef');

/** Loads an empty table of handlers, and executes an invalid instruction. That resets a PC. */
export const crash: Instructions = hex('6a 00 6a 00 0f 01 1c 24 0f 0b');

/** Writes the code to the port of `isa-debug-exit`. */
export function exit(code: number): Instructions {
  return Buffer.from([0xb0, code, 0xe6, 0xf4]); // mov al, code; out 0xf4, al
}

const BASE = 0x10_0000;
const MAGIC = 0x1bad_b002;
/** The header contains the addresses, so the image needs no ELF format. */
const FLAGS = 0x1_0000;
/** The BIOS has set the timer to this interrupt vector. */
const TIMER_VECTOR = 8;
const [HANDLER, TABLE_POINTER, TABLE, ENTRY] = [BASE + 32, BASE + 40, BASE + 48, BASE + 120];

/** An x86 kernel that carries out the steps and then stays idle. */
export function unikernel(...steps: readonly Instructions[]): Buffer {
  return Buffer.concat([
    words(MAGIC, FLAGS, -MAGIC - FLAGS, BASE, BASE, 0, 0, ENTRY),
    hex('50 b0 20 e6 20 58 cf 00'), // the handler: acknowledge the interrupt; iret
    ...[hex('4700'), words(TABLE), hex('0000')],
    Buffer.alloc(8 * TIMER_VECTOR),
    words(0x8_0000 | (HANDLER & 0xffff), (HANDLER & 0xffff_0000) | 0x8e00),
    ...[hex('bc'), words(BASE - 0x8_0000)], // mov esp, free memory
    ...[hex('0f 01 1d'), words(TABLE_POINTER)], // lidt
    hex('b0 fe e6 21 fc fb'), // mask all interrupts but the timer; cld; sti
    ...steps,
    hex('f4 eb fd'), // hlt; jmp back
  ]);
}

/** An arm64 kernel for QEMU's board `virt`. It prints the text and powers off. */
export function armUnikernel(text: string): Buffer {
  const characters = [...Buffer.from(text)].flatMap((byte) => [
    0x5280_0002 | (byte << 5), // mov w2, byte
    0x3900_0022, // strb w2, [x1]
  ]);
  return words(
    0xd2a1_2001, // mov x1, 0x9000000: the serial port
    ...characters,
    ...[0xd2b0_8000, 0xf280_0100, 0xd400_0002], // x0 = SYSTEM_OFF of PSCI; hvc 0
    0x1400_0000, // b .
  );
}

/**
 * A raw disk that a BIOS can boot. At each boot it adds one to a digit in its second sector, prints
 * the digit, and powers off.
 */
export function countingDisk(): Buffer {
  const disk = Buffer.alloc(2 ** 20);
  const transfer = (operation: string) => `b8 01${operation} bb 007e b9 0200 ba 8000 cd 13`;
  const code = [
    '31 c0 8e d8 8e c0', // ds = es = 0
    transfer('02'), // read sector 2 to 0x7e00
    'fe 06 007e', // inc byte [0x7e00]
    transfer('03'), // write it back
    'ba f803 a0 007e ee b0 0a ee', // print the digit and a line end
    'ba 0406 b8 0020 ef f4 eb fd', // power off
  ];
  hex(code.join('')).copy(disk);
  hex('55 aa 30').copy(disk, 510); // the signature of a boot sector, and the digit 0
  return disk;
}

/** Exits with code 1 if the first PCI bus has a network card, and with code 0 otherwise. */
export const exitIfNetworkCard: Instructions = Buffer.concat([
  ...Array.from({ length: 32 }, (_, device) =>
    Buffer.concat([
      ...[hex('b8'), words(0x8000_0008 + (device << 11))], // mov eax, the address of its class
      hex('66 ba f80c ef 66 ba fc0c ed'), // out 0xcf8, eax; in eax, 0xcfc
      hex('c1 e8 18 3c 02 75 04'), // shr eax, 24; cmp al, network; jne over the exit
      exit(1),
    ]),
  ),
  exit(0),
]);
