/**
 * Projects the outlines of Natural Earth (public domain) to two SVG paths for the dashboard. The
 * projection is that of web/src/map/projection.ts.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { geoMercator, geoPath } from 'd3-geo';
import { feature, mesh } from 'topojson-client';
import { root } from './root.mjs';

/** The width of the world in whole units. One is 10 km at the equator. */
const SIZE = 4_096;
/** A simplified line stays this near to the original. */
const TOLERANCE = 1;
/** Nothing near the poles is drawn: it would be half of the points. */
const TOP = 0.16;
const BOTTOM = 0.72;

export function projectOutlines() {
  const atlas = join(root, 'node_modules/world-atlas/countries-50m.json');
  const world = JSON.parse(readFileSync(atlas, 'utf8'));
  const { land, countries } = world.objects;
  return {
    size: SIZE,
    land: pathOf(feature(world, land), 'z'),
    borders: pathOf(
      mesh(world, countries, (a, b) => a !== b),
      '',
    ),
  };
}

function pathOf(shape, end) {
  const lines = [];
  const projection = geoMercator()
    .scale(SIZE / (2 * Math.PI))
    .translate([SIZE / 2, SIZE / 2])
    .clipExtent([
      [0, TOP * SIZE],
      [SIZE, BOTTOM * SIZE],
    ]);
  geoPath(projection, {
    moveTo: (x, y) => lines.push([[x, y]]),
    lineTo: (x, y) => lines.at(-1).push([x, y]),
    closePath: () => {},
  })(shape);
  const kept = lines
    .map((line) => simplify(line).map((point) => point.map(Math.round)))
    .filter((line) => line.length > (end === '' ? 1 : 3))
    .sort(([[a]], [[b]]) => a - b);
  const stepsOf = (line) => line.slice(1).flatMap(([x, y], i) => [x - line[i][0], y - line[i][1]]);
  return {
    gaps: kept.map(([[x]], index) => x - (kept[index - 1]?.[0][0] ?? 0)),
    tops: kept.map(([[, y]]) => y),
    steps: kept.map((line) => stepsOf(line).map(encodeStep).join('')).join('#'),
  };
}

/** One character compresses better than digits. web/src/map/outlines.ts decodes it. */
function encodeStep(step) {
  return String.fromCharCode(36 + (step < 0 ? -2 * step - 1 : 2 * step));
}

/** The algorithm of Douglas and Peucker. */
function simplify(line) {
  if (line.length < 3) return line;
  const [[ax, ay], [bx, by]] = [line[0], line.at(-1)];
  const length = Math.hypot(bx - ax, by - ay);
  const distances = line.map(([x, y]) =>
    length === 0
      ? Math.hypot(x - ax, y - ay)
      : Math.abs((bx - ax) * (y - ay) - (by - ay) * (x - ax)) / length,
  );
  const largest = Math.max(...distances);
  if (largest <= TOLERANCE) return [line[0], line.at(-1)];
  const farthest = distances.indexOf(largest);
  return [...simplify(line.slice(0, farthest + 1)), ...simplify(line.slice(farthest)).slice(1)];
}
