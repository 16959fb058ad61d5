/**
 * Distances between positions on Earth, and the grid cells by which summaries group nearby nodes.
 */

export interface Point {
  readonly latitude: number;
  readonly longitude: number;
}

/** The IUGG mean radius R1. */
export const EARTH_RADIUS_KM = 6371.0088;
/** The longest distance between two positions. */
export const HALF_WAY_ROUND_KM = Math.PI * EARTH_RADIUS_KM;

/** A circle of this radius contains every position. Rounded up to metres. */
const WHOLE_GLOBE_KM = Math.ceil(HALF_WAY_ROUND_KM * 1000) / 1000;

const RADIANS_PER_DEGREE = Math.PI / 180;
const KM_PER_DEGREE = EARTH_RADIUS_KM * RADIANS_PER_DEGREE;

/**
 * Returns the great-circle distance, using the haversine formula (R. W. Sinnott, Virtues of the
 * Haversine, 1984). It stays accurate for nearby points, and needs no special case for the
 * antimeridian or the poles. The Earth is not a perfect sphere, so the error is up to 0.5 %.
 */
export function distanceKm(a: Point, b: Point): number {
  const sinLatitude = Math.sin(((b.latitude - a.latitude) * RADIANS_PER_DEGREE) / 2);
  const sinLongitude = Math.sin(((b.longitude - a.longitude) * RADIANS_PER_DEGREE) / 2);
  const h =
    sinLatitude * sinLatitude +
    Math.cos(a.latitude * RADIANS_PER_DEGREE) *
      Math.cos(b.latitude * RADIANS_PER_DEGREE) *
      sinLongitude *
      sinLongitude;
  return 2 * EARTH_RADIUS_KM * Math.asin(Math.sqrt(Math.min(1, h)));
}

/** A lower bound of the distance that needs no trigonometry. */
export function leastDistanceKm(a: Point, b: Point): number {
  return Math.abs(a.latitude - b.latitude) * KM_PER_DEGREE;
}

/**
 * The cell of `position` in a grid with cells of 360 / 2^bits degrees. Each cell of a coarser grid
 * consists of whole cells of a finer one.
 */
export function cellOf(position: Point, bits: number): string {
  return `${cellIndex(position.latitude + 90, bits)},${cellIndex(position.longitude + 180, bits)}`;
}

/**
 * The row or column of a grid cell. `degrees` is measured from the South Pole, or from 180 degrees
 * west.
 */
export function cellIndex(degrees: number, bits: number): number {
  return Math.floor(degrees * (2 ** bits / 360));
}

/** An area with `weight` nodes, all within `radiusKm` of `position`. */
export interface Circle {
  readonly position: Point;
  readonly radiusKm: number;
  readonly weight: number;
}

/**
 * A circle that contains all `circles`. Its centre is their weighted mean, computed in degrees: so
 * circles in one cell have their mean in the same cell, and grouping them again changes nothing.
 */
export function enclose(circles: readonly Circle[]): {
  position: { latitude: number; longitude: number };
  radiusKm: number;
} {
  const position = {
    latitude: meanOf(circles, 'latitude'),
    longitude: meanOf(circles, 'longitude'),
  };
  let radiusKm = 0;
  for (const circle of circles)
    radiusKm = Math.max(radiusKm, distanceKm(position, circle.position) + circle.radiusKm);
  // Round up to whole metres. The epsilon keeps floating-point errors from growing the radius.
  return {
    position,
    radiusKm: Math.min(Math.max(0, Math.ceil(radiusKm * 1000 - 1e-6)) / 1000, WHOLE_GLOBE_KM),
  };
}

function meanOf(circles: readonly Circle[], axis: keyof Point): number {
  let sum = 0;
  let weight = 0;
  let min = Number.POSITIVE_INFINITY;
  let max = Number.NEGATIVE_INFINITY;
  for (const circle of circles) {
    const value = circle.position[axis];
    sum += value * circle.weight;
    weight += circle.weight;
    min = Math.min(min, value);
    max = Math.max(max, value);
  }
  return Math.min(max, Math.max(min, sum / weight)); // despite rounding errors
}
