/**
 * Detects messages that contain far more arrays and objects per byte than ordinary messages.
 * Parsing such a message takes thirty times its size in memory.
 */
import { limits } from '../core/base/limits/limits.ts';

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const LIST = 0x5b;
const OBJECT = 0x7b;

/** `values` is the number of arrays and objects that even the shortest text may have. */
export function isTooDense(json: Uint8Array, values: number = limits.uplinkMessageValues): boolean {
  return countSurplus(json, values) > 0;
}

/**
 * Appends the spaces that a message needs to pass `isTooDense`. A valid spec with many empty lists
 * can be that dense, and the receiver would drop its message in every session.
 */
export function padIfDense(json: Buffer): Buffer {
  const surplus = countSurplus(json, limits.uplinkMessageValues);
  if (surplus <= 0) return json;
  return Buffer.concat([json, Buffer.alloc(surplus * limits.uplinkValueBytes, ' ')]);
}

/** Positive if the text has more arrays and objects than its length allows. */
function countSurplus(json: Uint8Array, values: number): number {
  const allowed = values + Math.floor(json.length / limits.uplinkValueBytes);
  // Skip the scan for a short message, such as a heartbeat, which cannot exceed the limit.
  if (json.length <= allowed) return 0;
  let count = 0;
  let isText = false;
  for (let at = 0; at < json.length; at++) {
    const byte = json[at];
    if (isText) {
      if (byte === BACKSLASH) at++;
      else if (byte === QUOTE) isText = false;
    } else if (byte === QUOTE) isText = true;
    else if (byte === LIST || byte === OBJECT) count++;
  }
  return count - allowed;
}
