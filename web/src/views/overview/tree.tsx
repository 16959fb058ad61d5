/** The clusters and nodes below this orchestrator. The length of a bar shows the capacity. */
import { useMemo, useState } from 'preact/hooks';
import type { ChildView } from '../../../../src/core/model/views/views.ts';
import { Badge } from '../../components/badge.tsx';
import { useRowWindow } from '../../components/row-window.ts';
import { Icon } from '../../layout/icons.tsx';
import type { HealthCondition } from '../../state/health.ts';
import { clusterHref, findSite, nodeHref, offlineSiteOf } from '../../state/places.ts';
import { capacityOf, formatAmount } from '../nodes/capacity.tsx';
import { siteCondition } from '../sites/site-filter.ts';
import { buildTree, countNodes, type TreeRow, visibleRows } from './tree-rows.ts';

/** A tree with more rows than this starts with its clusters collapsed. */
const OPEN_UP_TO_ROWS = 14;

interface TreeProps {
  readonly clusters: readonly ChildView[];
  readonly nodes: readonly ChildView[];
}

export function Tree({ clusters, nodes }: TreeProps) {
  const [chosen, setChosen] = useState<ReadonlyMap<string, boolean>>(new Map());
  const tree = useMemo(() => buildTree(clusters, nodes), [clusters, nodes]);
  const isSmall = clusters.length + nodes.length <= OPEN_UP_TO_ROWS;
  const isOpen = ({ path }: TreeRow) => chosen.get(path) ?? isSmall;
  const rows = useMemo(() => visibleRows(tree, isOpen), [tree, chosen]);
  const largest = useMemo(
    () => tree.reduce((max, { parts }) => Math.max(max, capacityOf(parts, 'cpuMilli').total), 1),
    [tree],
  );
  const { first, end, beforePx, afterPx, onScroll } = useRowWindow(rows.length);
  return (
    <div class="table tree">
      <div class="rows" onScroll={onScroll}>
        <ul aria-label="Sites and nodes" style={{ padding: `${beforePx}px 0 ${afterPx}px` }}>
          {rows.slice(first, end).map((row) => (
            <Row
              key={row.path}
              row={row}
              largest={largest}
              isOpen={isOpen(row)}
              onToggle={() => setChosen(new Map(chosen).set(row.path, !isOpen(row)))}
            />
          ))}
        </ul>
      </div>
      <div class="legend">Bars show CPU capacity and how much of it is reserved.</div>
    </div>
  );
}

/** A site can fail while all its nodes are ready, so it has its state from the Sites page. */
function conditionOf({ path, isCluster, health, label }: TreeRow): HealthCondition {
  const site = isCluster ? findSite(path) : undefined;
  if (site && (site.health !== 'healthy' || health === 'good')) return siteCondition(site);
  return offlineSiteOf(path) ? { health: 'bad', label: 'offline' } : { health, label };
}

interface RowProps {
  readonly row: TreeRow;
  /** The capacity of the longest bar. */
  readonly largest: number;
  readonly isOpen: boolean;
  readonly onToggle: () => void;
}

function Row({ row, largest, isOpen, onToggle }: RowProps) {
  const { path, isCluster, parts, below } = row;
  const names = path.split('/');
  const { total, ratio } = capacityOf(parts, 'cpuMilli');
  const count = countNodes(row);
  return (
    <li class={`${isCluster ? 'cluster' : ''} ${names.length === 1 ? 'top' : ''}`}>
      <span class="tree-name" style={{ '--depth': names.length - 1 }}>
        {below.length > 0 && (
          <button
            type="button"
            class="quiet"
            aria-label={`Nodes of ${path}`}
            aria-expanded={isOpen}
            onClick={onToggle}
          >
            <Icon name="chevron" />
          </button>
        )}
        <a href={isCluster ? clusterHref(path) : nodeHref(path)} aria-label={path}>
          {names.at(-1)}
        </a>
        {isCluster && (
          <span class="muted tree-count">{count === 1 ? '1 node' : `${count} nodes`}</span>
        )}
      </span>
      <Badge {...conditionOf(row)} />
      <span class="meter">
        <span class="meter-bar" style={{ width: `${4 + (total / largest) * 60}px` }}>
          <span style={{ width: `${ratio * 100}%` }} />
        </span>
        <span class="muted">{total > 0 && `${formatAmount(total, 'cpuMilli')} CPU`}</span>
      </span>
    </li>
  );
}
