/**
 * Assembles eBPF instructions, so that neither a compiler nor compiled output is needed. An
 * instruction has 8 bytes: an opcode, two registers, an offset and an immediate value (RFC 9669).
 */
import { must } from '../../core/base/assert.ts';

/** R1 to R5 are arguments of calls, R0 is the result. R6 to R9 survive calls. R10 is the stack. */
export type Register = 0 | 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 10;

interface Instruction {
  readonly code: number;
  readonly to?: Register;
  readonly from?: Register | undefined;
  /** The instruction's offset field. For a jump, it can be the name of the target label. */
  readonly offset?: number | string;
  readonly value?: number;
}

/** A string labels the next instruction. */
export type Line = Instruction | string;

type Size = 32 | 64;

/** `to = *(from + offset)` */
export const load = (size: Size, to: Register, from: Register, offset: number): Line => ({
  code: size === 32 ? 0x61 : 0x79,
  to,
  from,
  offset,
});

/** `*(to + offset) = from` */
export const store = (size: Size, to: Register, offset: number, from: Register): Line => ({
  code: size === 32 ? 0x63 : 0x7b,
  to,
  from,
  offset,
});

export const copy = (to: Register, from: Register): Line => ({ code: 0xbf, to, from });
export const set = (to: Register, value: number): Line => ({ code: 0xb7, to, value });
export const add = (to: Register, value: number): Line => ({ code: 0x07, to, value });
export const or = (to: Register, value: number): Line => ({ code: 0x47, to, value });
export const call = (value: number): Line => ({ code: 0x85, value });
export const exit: Line = { code: 0x95 };
export const jump = (offset: string): Line => ({ code: 0x05, offset });

export const jumpIfEqual = (to: Register, value: number, offset: string): Line => ({
  code: 0x15,
  to,
  value,
  offset,
});

export const jumpIfOther = (to: Register, value: number, offset: string): Line => ({
  code: 0x55,
  to,
  value,
  offset,
});

/** Loads the address of the map with this file descriptor, which takes two instructions. */
export const loadMap = (to: Register, map: number): readonly Line[] => [
  { code: 0x18, to, from: 1, value: map },
  { code: 0 },
];

export function assemble(lines: readonly Line[]): Buffer {
  const instructions: Instruction[] = [];
  const labels = new Map<string, number>();
  for (const line of lines)
    if (typeof line === 'string') labels.set(line, instructions.length);
    else instructions.push(line);
  const program = Buffer.alloc(instructions.length * 8);
  for (const [at, { code, to = 0, from = 0, offset = 0, value = 0 }] of instructions.entries()) {
    program.writeUInt8(code, at * 8);
    program.writeUInt8(to | (from << 4), at * 8 + 1);
    program.writeInt16LE(
      typeof offset === 'string' ? must(labels.get(offset), offset) - at - 1 : offset,
      at * 8 + 2,
    );
    program.writeInt32LE(value, at * 8 + 4);
  }
  return program;
}
