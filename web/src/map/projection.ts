/** The Mercator projection, and the part of the world that a map shows. */
import type { Position } from '../../../src/core/model/spec/service.ts';

/** Either world coordinates from 0 to 1, or screen coordinates in pixels. */
export interface MapPoint {
  readonly x: number;
  readonly y: number;
}

export interface MapSize {
  readonly width: number;
  readonly height: number;
}

/**
 * The visible part of the map. `x` and `y` are its centre in world coordinates, and `scale` is the
 * width of the world in pixels.
 */
export interface Camera extends MapPoint {
  readonly scale: number;
}

const LATITUDE_MAX = 85;
/** The zoom range, from the whole world on a phone screen down to a single street. */
const SCALE = { min: 256, max: 2 ** 26 };
/**
 * The zoom level for a single location, which is wide enough to show the outline of its country.
 */
const SINGLE_PLACE_SCALE = 8_000;
const PADDING_PX = 64;

export function project({ latitude, longitude }: Position): MapPoint {
  const radians = (clamp(latitude, -LATITUDE_MAX, LATITUDE_MAX) * Math.PI) / 180;
  return { x: longitude / 360 + 0.5, y: 0.5 - Math.asinh(Math.tan(radians)) / (2 * Math.PI) };
}

export function toScreen({ x, y }: MapPoint, camera: Camera, size: MapSize): MapPoint {
  return {
    x: (x - camera.x) * camera.scale + size.width / 2,
    y: (y - camera.y) * camera.scale + size.height / 2,
  };
}

/** Returns a camera that shows all points, or the whole world if there are none. */
export function fitCamera(points: readonly MapPoint[], { width, height }: MapSize): Camera {
  if (points.length === 0) return { x: 0.5, y: 0.4, scale: Math.max(width, SCALE.min) };
  let [left, top, right, bottom] = [1, 1, 0, 0];
  for (const { x, y } of points) {
    [left, right] = [Math.min(left, x), Math.max(right, x)];
    [top, bottom] = [Math.min(top, y), Math.max(bottom, y)];
  }
  const scale = Math.min(
    Math.max(width - 2 * PADDING_PX, 1) / (right - left),
    Math.max(height - 2 * PADDING_PX, 1) / (bottom - top),
  );
  return {
    x: (left + right) / 2,
    y: (top + bottom) / 2,
    scale: Number.isFinite(scale) ? clamp(scale, SCALE.min, SCALE.max) : SINGLE_PLACE_SCALE,
  };
}

/** Moves the map by pixels. */
export function panCamera({ x, y, scale }: Camera, by: MapPoint): Camera {
  return { x: clamp(x - by.x / scale, 0, 1), y: clamp(y - by.y / scale, 0, 1), scale };
}

/**
 * Zooms by `factor` around `fixed`, the pixel that stays in place, given relative to the centre of
 * the map.
 */
export function zoomCamera(camera: Camera, factor: number, fixed = { x: 0, y: 0 }): Camera {
  const scale = clamp(camera.scale * factor, SCALE.min, SCALE.max);
  const growth = scale / camera.scale - 1;
  return panCamera({ ...camera, scale }, { x: -fixed.x * growth, y: -fixed.y * growth });
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(Math.max(value, min), max);
}
