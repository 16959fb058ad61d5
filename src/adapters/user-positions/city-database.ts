/** Positions from a database of cities in MaxMind's format, for example GeoLite2 City. */
import { Reader, type Response } from 'mmdb-lib';
import { addressBytes } from '../../core/base/networks.ts';
import type { Position } from '../../core/model/spec/service.ts';
import type { UserPositions } from '../../ports/user-positions.ts';

export class CityDatabase implements UserPositions {
  readonly #reader: Reader<Response>;

  /** Throws if the content is not such a database. */
  constructor(content: Buffer) {
    this.#reader = new Reader(content);
  }

  positionOf(network: string): Position | null {
    const address = network.replace(/\/.*/, '');
    const bytes = addressBytes(address);
    // Do not look up an IPv6 address in an IPv4-only database, which would return the position of
    // an unrelated network.
    const isCovered = bytes?.length === 4 || this.#reader.metadata.ipVersion === 6;
    if (bytes === null || !isCovered) return null;
    try {
      return positionIn(this.#reader.get(address));
    } catch {
      return null; // this record is damaged
    }
  }
}

/**
 * Extracts the position from a database record. GeoLite2 and others nest it under `location`, while
 * some databases put its fields at the top level.
 */
function positionIn(record: unknown): Position | null {
  const { location = record } = (record ?? {}) as { readonly location?: unknown };
  const { latitude, longitude } = (location ?? {}) as Partial<Record<keyof Position, unknown>>;
  const isValid =
    typeof latitude === 'number' &&
    typeof longitude === 'number' &&
    Math.abs(latitude) <= 90 &&
    Math.abs(longitude) <= 180;
  return isValid ? { latitude, longitude } : null;
}
