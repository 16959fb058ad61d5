/**
 * Detects messages that contain far more arrays and objects per byte than any valid message.
 * Parsing such a message takes thirty times its size in memory.
 */
import { limits } from '../core/base/limits/limits.ts';

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const LIST = 0x5b;
const OBJECT = 0x7b;

/** `values` is the number of arrays and objects that even the shortest text may have. */
export function isTooDense(json: Uint8Array, values: number = limits.uplinkMessageValues): boolean {
  let left = values + Math.floor(json.length / limits.uplinkValueBytes);
  // Skip the scan for a short message, such as a heartbeat, which cannot exceed the limit.
  if (json.length <= left) return false;
  let isText = false;
  for (let at = 0; at < json.length; at++) {
    const byte = json[at];
    if (isText) {
      if (byte === BACKSLASH) at++;
      else if (byte === QUOTE) isText = false;
    } else if (byte === QUOTE) isText = true;
    else if (byte === LIST || byte === OBJECT) {
      left--;
      if (left < 0) return true;
    }
  }
  return false;
}
