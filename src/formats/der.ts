/** Finds the elements in DER (X.690), without decoding their contents. */

export const [INTEGER, BIT_STRING, OCTET_STRING, OBJECT_IDENTIFIER] = [0x02, 0x03, 0x04, 0x06];
export const SEQUENCE = 0x30;

interface Element {
  readonly tag: number;
  readonly content: Buffer;
  /** The bytes after the element. */
  readonly rest: Buffer;
}

/**
 * Returns the first element, or undefined if it is malformed or has another tag. Accepts only
 * definite lengths below 64 KiB, so OpenSSL cannot find other boundaries.
 */
export function readElement(bytes: Buffer | undefined, tag: number): Element | undefined {
  const first = bytes?.[1];
  if (bytes?.[0] !== tag || first === undefined || first === 0x80 || first > 0x82) return undefined;
  const start = 2 + Math.max(0, first - 0x80);
  if (bytes.length < start) return undefined;
  const end = start + (start === 2 ? first : bytes.readUIntBE(2, start - 2));
  if (bytes.length < end) return undefined;
  return { tag, content: bytes.subarray(start, end), rest: bytes.subarray(end) };
}

/** Undefined if an element is malformed or has a tag of several bytes, or there are too many. */
export function listElements(bytes: Buffer | undefined, max = 64): Element[] | undefined {
  const elements: Element[] = [];
  for (let rest = bytes; rest?.length; rest = elements.at(-1)?.rest) {
    const element = readElement(rest, rest.readUInt8());
    if (!element || (element.tag & 0x1f) === 0x1f || elements.length === max) return undefined;
    elements.push(element);
  }
  return bytes && elements;
}
