/**
 * Positions by network, from an operator's CSV file. For networks that no public database knows.
 *
 *   # comment
 *   network,latitude,longitude
 *   10.1.0.0/16,48.25,11.65
 *   2001:db8:7::/48,52.52,13.4
 *   192.168.7.20,48.14,11.58
 */
import { limits } from '../../core/base/limits/limits.ts';
import { addressBytes } from '../../core/base/networks.ts';
import { type Result, refused } from '../../core/base/result.ts';
import type { Position } from '../../core/model/spec/service.ts';
import type { UserPositions } from '../../ports/user-positions.ts';

/** Users are identified only by networks of these prefix lengths (core/base/networks.ts). */
const USER_BITS = { 4: 24, 16: 56 } as const;

export interface FileProblem {
  /** Null if the problem is not in a particular line. */
  readonly line: number | null;
  readonly problem: string;
}

export class NetworkTable implements UserPositions {
  readonly #positions = new Map<string, Position>();
  /** The prefix lengths in the table, the longest first. */
  readonly #lengths: Record<4 | 16, number[]> = { 4: [], 16: [] };

  static parse(text: string): Result<NetworkTable, FileProblem> {
    const table = new NetworkTable();
    const lines = text.replace(/^\u{feff}/u, '').split(/\r?\n/);
    if (lines.length > limits.userPositionLines)
      return refused({ line: null, problem: `more than ${limits.userPositionLines} lines` });
    let isFirst = true;
    for (const [at, line] of lines.entries()) {
      if (/^\s*(#|$)/.test(line)) continue;
      const isHeader = isFirst && !/\d/.test(line);
      isFirst = false;
      const problem = isHeader ? null : table.#add(line);
      if (problem !== null) return refused({ line: at + 1, problem });
    }
    if (table.size === 0) return refused({ line: null, problem: 'it contains no positions' });
    return { ok: true, value: table };
  }

  get size(): number {
    return this.#positions.size;
  }

  positionOf(network: string): Position | null {
    const bytes = addressBytes(network.replace(/\/.*/, ''));
    if (bytes === null) return null;
    for (const bits of this.#lengths[familyOf(bytes)]) {
      const position = this.#positions.get(keyOf(bytes, bits));
      if (position) return position;
    }
    return null;
  }

  /**
   * Adds one line of the file to the table. Returns what is wrong with the line, or null if it is
   * valid.
   */
  #add(line: string): string | null {
    const fields = line.split(',').map((field) => field.trim());
    const [network = '', latitude = '', longitude = ''] = fields;
    if (fields.length !== 3) return 'expected NETWORK,LATITUDE,LONGITUDE';
    const [address = '', length] = network.split('/', 2);
    const bytes = addressBytes(address);
    if (bytes === null) return 'expected an address, or a network such as 10.1.0.0/16';
    const bits = length === undefined ? bytes.length * 8 : wholeNumber(length);
    if (!(bits <= bytes.length * 8)) return `expected a prefix of 0 to ${bytes.length * 8} bits`;
    const position = { latitude: degrees(latitude, 90), longitude: degrees(longitude, 180) };
    if (Number.isNaN(position.latitude)) return 'expected a latitude of -90 to 90 degrees';
    if (Number.isNaN(position.longitude)) return 'expected a longitude of -180 to 180 degrees';
    this.#put(bytes, bits, position);
    return null;
  }

  /**
   * Stores a network's position. A prefix longer than `USER_BITS` is shortened to that length. If
   * two lines have the same prefix, the first wins.
   */
  #put(bytes: readonly number[], bits: number, position: Position): void {
    const family = familyOf(bytes);
    const counted = Math.min(bits, USER_BITS[family]);
    const key = keyOf(bytes, counted);
    if (!this.#positions.has(key)) this.#positions.set(key, position);
    const lengths = this.#lengths[family];
    if (lengths.includes(counted)) return;
    lengths.push(counted);
    lengths.sort((one, other) => other - one);
  }
}

function familyOf(bytes: readonly number[]): 4 | 16 {
  return bytes.length === 4 ? 4 : 16;
}

/** The first `bits` bits of the address, together with the prefix length. */
function keyOf(bytes: readonly number[], bits: number): string {
  const whole = bytes.slice(0, bits >> 3);
  const rest = bits & 7;
  if (rest > 0) whole.push((bytes[bits >> 3] ?? 0) & (0xff << (8 - rest)));
  return `${bytes.length}/${bits}/${whole.join('.')}`;
}

function wholeNumber(text: string): number {
  return /^\d{1,3}$/.test(text) ? Number(text) : Number.NaN;
}

/** Parses a latitude or longitude. Returns NaN if the string is not a number or is out of range. */
function degrees(text: string, max: number): number {
  const value = /^[+-]?\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN;
  return Math.abs(value) <= max ? value : Number.NaN;
}
