/** A self-organising service on the map. The tables beside it have the same facts as text. */

import type { ServiceUsersView } from '../../../../src/core/model/spec/self-organising.ts';
import type { Position } from '../../../../src/core/model/spec/service.ts';
import type { InstanceView } from '../../../../src/core/model/views/views.ts';
import { Empty } from '../../components/states.tsx';
import type { MapMark } from '../../map/marks.ts';
import type { MapPoint } from '../../map/projection.ts';
import { WorldMap } from '../../map/world-map.tsx';
import { nowMs } from '../../state/clock.ts';
import { instanceCondition } from '../../state/health.ts';
import { children } from '../../state/live.ts';
import { href } from '../../state/router.ts';
import { areasOf, arrowsOf, type CellArea, locateInstances } from './user-geometry.ts';

type Locate = (position: Position) => MapPoint;

/**
 * The minimum size of a grid cell on screen. A cell can be as small as 40 m, so it is enlarged
 * around its instance's mark.
 */
const CELL_MIN_PX = 64;
const GROUP_PX = 18;
/**
 * The offset of a user group's label, which puts it below the name of an instance at the same
 * position.
 */
const GROUP_LABEL_PX = 50;
/** The gap between an arrow's tip and the mark that it points to. */
const ARROW_GAP_PX = 24;

interface UserMapProps {
  readonly users: ServiceUsersView;
  readonly instances: readonly InstanceView[];
}

export function UserMap({ users, instances }: UserMapProps) {
  const positions = locateInstances(instances, children.value, users.grid);
  const marks = instances.flatMap((instance): MapMark[] => {
    const position = positions.get(instance.id);
    const link = href('instances', instance.id);
    if (!position) return [];
    return [{ ...instanceCondition(instance), name: instance.id, position, weight: 0, href: link }];
  });
  if (marks.length === 0)
    return (
      <Empty title="No instance has a position">
        Set a node's position: <code>tendril up --position LAT,LON</code>
      </Empty>
    );
  const areas = areasOf(users.grid);
  const elsewhere = users.siblings ? areasOf(users.siblings) : [];
  const arrows = arrowsOf(users.moves, instances, positions, nowMs.value);
  const include = [...users.groups, ...areas.map(({ cell }) => cell.best)].map(
    (one) => one.position,
  );
  const overlay = (locate: Locate) => (
    <g class="user-overlay">
      {elsewhere.map((area) => cellShape(area, locate, 'cell elsewhere'))}
      {areas.map((area) => cellShape(area, locate, 'cell'))}
      {arrows.map(({ key, from, to }) => arrowShape(key, locate(from), locate(to)))}
      {users.groups.map((group) => groupShape(group, positions.get(group.instance), locate))}
    </g>
  );
  return (
    <WorldMap label="Map of instances and users" marks={marks} include={include} overlay={overlay}>
      <span class="key cell">Capacity grid</span>
      {elsewhere.length > 0 && <span class="key elsewhere">At other sites</span>}
      <span class="key group">Users with high latency</span>
      <span class="key migration">Migration</span>
    </WorldMap>
  );
}

function cellShape({ northWest, southEast, freeCpu }: CellArea, locate: Locate, style: string) {
  const [from, to] = [locate(northWest), locate(southEast)];
  const width = Math.max(to.x - from.x, CELL_MIN_PX);
  const height = Math.max(to.y - from.y, CELL_MIN_PX);
  const [x, y] = [(from.x + to.x - width) / 2, (from.y + to.y - height) / 2];
  return (
    <g class={style}>
      <rect x={x} y={y} width={width} height={height} rx={3} fill-opacity={0.04 + freeCpu / 500} />
      <text x={x + width / 2} y={y - 5}>
        {freeCpu}% CPU free
      </text>
    </g>
  );
}

/**
 * Draws a group of users, with a line to `served`, the position of the instance that serves them.
 */
function groupShape(
  { position, users, latencyMs }: ServiceUsersView['groups'][number],
  served: Position | undefined,
  locate: Locate,
) {
  const { x, y } = locate(position);
  const end = served && locate(served);
  return (
    <g class="group">
      {end && <line x1={x} y1={y} x2={end.x} y2={end.y} />}
      <circle cx={x} cy={y} r={GROUP_PX} />
      <text x={x} y={y + GROUP_LABEL_PX}>
        {users} {users === 1 ? 'user' : 'users'}, {Math.round(latencyMs)} ms
      </text>
    </g>
  );
}

function arrowShape(key: string, from: MapPoint, to: MapPoint) {
  const end = Math.hypot(to.x - from.x, to.y - from.y) - ARROW_GAP_PX;
  if (end <= ARROW_GAP_PX) return null;
  const degrees = (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;
  return (
    <g key={key} class="migration" transform={`translate(${from.x} ${from.y}) rotate(${degrees})`}>
      <title>Migration from {key}</title>
      <line x1={ARROW_GAP_PX} x2={end - 8} />
      <path d={`M${end} 0l-11-6v12z`} />
    </g>
  );
}
