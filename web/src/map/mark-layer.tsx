/** Draws the marks of a map. Shape and colour show the worst health, and size shows the weight. */
import { useMemo } from 'preact/hooks';
import { HEALTH_SHAPES } from '../components/badge.tsx';
import { worstOf } from '../state/health.ts';
import { clusterHref } from '../state/places.ts';
import { groupMarks, type MapMark, type MarkGroup, sharedPath } from './marks.ts';
import { type Camera, fitCamera, type MapPoint, type MapSize, toScreen } from './projection.ts';

interface PlacedMark extends MapPoint {
  readonly mark: MapMark;
}

interface MarkLayerProps {
  readonly placed: readonly PlacedMark[];
  readonly camera: Camera;
  readonly size: MapSize;
  readonly onZoom: (camera: Camera) => void;
}

const RADIUS_PX = { min: 8, max: 17 };
/** Names are hidden if more marks than this are on screen, because they would overlap. */
const NAMED_MAX = 30;

export function MarkLayer({ placed, camera, size, onZoom }: MarkLayerProps) {
  const groups = useMemo(
    () => groupMarks(placed, camera.scale).map(describeGroup),
    [placed, camera.scale],
  );
  const heaviest = groups.reduce((max, { weight }) => Math.max(max, weight), 0) || 1;
  const visible = groups
    .map((group) => ({ group, ...toScreen(group, camera, size) }))
    .filter(({ x, y }) => x >= 0 && y >= 0 && x <= size.width && y <= size.height);
  return (
    <>
      {visible.map(({ group, x, y }) => {
        const { marks, health, name, title, href, weight } = group;
        const radius = Math.max(RADIUS_PX.min, RADIUS_PX.max * Math.sqrt(weight / heaviest));
        const zoomIn = (event: Event): void => {
          if (marks.every((mark) => mark.x === group.x && mark.y === group.y)) return;
          event.preventDefault();
          onZoom(fitCamera(marks, size));
        };
        return (
          <a
            key={group.key}
            href={href}
            class={`mark ${health}`}
            aria-label={title}
            onClick={zoomIn}
          >
            <title>{title}</title>
            <g transform={`translate(${x} ${y})`}>
              <circle r={radius + 3} />
              <path d={HEALTH_SHAPES[health]} transform={`scale(${radius / 7.5})`} />
              {visible.length <= NAMED_MAX && <text y={radius + 16}>{name}</text>}
            </g>
          </a>
        );
      })}
    </>
  );
}

function describeGroup(group: MarkGroup<PlacedMark>) {
  const marks = group.marks.map(({ mark }) => mark);
  const health = worstOf(marks.map((mark) => mark.health));
  const worst = marks.filter((mark) => mark.health === health);
  const path = sharedPath(marks.map((mark) => mark.name));
  const count = marks.length.toLocaleString('en');
  const isSingle = marks.length === 1;
  const name = isSingle ? path : `${path} ×${count}`.trim();
  return {
    ...group,
    key: marks[0]?.name,
    health,
    name,
    title: `${name}: ${isSingle ? '' : `${worst.length} `}${worst[0]?.label}`,
    href: isSingle || path === '' ? (worst[0]?.href ?? '') : clusterHref(path),
    weight: marks.reduce((sum, { weight }) => sum + weight, 0),
  };
}
