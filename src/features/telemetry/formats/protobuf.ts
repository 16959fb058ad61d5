/**
 * The few parts of the Protocol Buffers wire format that OTLP needs
 * (https://protobuf.dev/programming-guides/encoding/). Each writer returns one encoded field.
 */
const VARINT = 0;
const FIXED64 = 1;
const DELIMITED = 2;

/** `value` must not be negative. */
export function integerField(number: number, value: number): Buffer {
  return Buffer.from([...varint(number * 8 + VARINT), ...varint(value)]);
}

export function fixed64Field(number: number, value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64LE(value);
  return Buffer.concat([Buffer.from(varint(number * 8 + FIXED64)), bytes]);
}

/** Encodes bytes, or a message that consists of these fields. */
export function bytesField(number: number, parts: readonly Uint8Array[]): Buffer {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const head = Buffer.from([...varint(number * 8 + DELIMITED), ...varint(length)]);
  return Buffer.concat([head, ...parts]);
}

export function stringField(number: number, value: string): Buffer {
  return bytesField(number, [Buffer.from(value)]);
}

/** Returns the value of field 1 if the message begins with it, as encoders do if it is set. */
export function readFirstField(message: Uint8Array): number | Uint8Array | undefined {
  const [tag] = message;
  let value = 0;
  for (let at = 1; at < Math.min(message.length, 8); at++) {
    const byte = message[at] ?? 0;
    value += (byte % 128) * 128 ** (at - 1);
    if (byte >= 128) continue;
    if (tag === 8 + VARINT) return value;
    return tag === 8 + DELIMITED ? message.subarray(at + 1, at + 1 + value) : undefined;
  }
  return undefined;
}

function varint(value: number): number[] {
  const bytes: number[] = [];
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push(128 + (rest % 128));
  return [...bytes, rest];
}
