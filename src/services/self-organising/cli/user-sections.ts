/** The part of `tendril describe service` about the users of a self-organising service. */

import { formatTime } from '../../../cli/output/age.ts';
import { formatSectionTable } from '../../../cli/output/fields.ts';
import { printable } from '../../../cli/shell.ts';
import type { CapacityGrid, ServiceUsersView } from '../../../core/model/spec/self-organising.ts';

const MOVES_SHOWN = 10;

/** Pairs of section title and text. */
export function userSections(
  view: ServiceUsersView,
  lineWidth?: number,
): (readonly [title: string, text: string])[] {
  const { failedMoves, grid, groups, instances, moves, siblings } = view;
  return [
    [
      'Machine utilisation',
      instances.length === 0 ? 'none yet\n' : formatUse(instances, lineWidth),
    ],
    ['Where it runs', instances.length === 0 ? 'nowhere now\n' : formatGrid(grid, lineWidth)],
    ...(siblings && siblings.cells.length > 0
      ? [['At other sites', formatGrid(siblings, lineWidth)] as const]
      : []),
    ['Users with high latency', groups.length === 0 ? 'none\n' : formatGroups(groups, lineWidth)],
    [
      moves.length > MOVES_SHOWN ? `Moved users (last ${MOVES_SHOWN})` : 'Moved users',
      moves.length === 0 ? 'none\n' : formatMoves(moves.slice(-MOVES_SHOWN), lineWidth),
    ],
    ...(failedMoves.length > 0
      ? [
          [
            'Users who have not arrived',
            formatFailures(failedMoves.slice(-MOVES_SHOWN), lineWidth),
          ] as const,
        ]
      : []),
  ];
}

function formatUse(instances: ServiceUsersView['instances'], lineWidth?: number): string {
  return formatSectionTable(
    {
      head: ['INSTANCE', 'NODE', 'CPU', 'MEMORY', 'DISK', 'GPU', 'COPIES', 'STATE'],
      rows: instances.map(
        ({
          copies,
          id,
          isIdle,
          mostCopies,
          node,
          overload,
          resources: { cpu, disk, gpu, memory },
        }) => [
          id,
          printable(node),
          ...[cpu, memory, disk, gpu].map((used) => (used === undefined ? '' : `${used}%`)),
          mostCopies > 1 ? `${copies} of ${mostCopies}` : '',
          overload ? `lacks ${overload}` : isIdle ? 'idle' : '',
        ],
      ),
    },
    lineWidth,
  );
}

/**
 * Formats a capacity grid as a table. Free CPU and memory are averaged over the instances in each
 * cell.
 */
function formatGrid({ cells }: CapacityGrid, lineWidth?: number): string {
  if (cells.length === 0) return 'no instance has a position: tendril up --position LAT,LON\n';
  return formatSectionTable(
    {
      head: ['POSITION', 'INSTANCES', 'FREE CPU', 'FREE MEMORY', 'ADDRESS'],
      rows: cells.map(({ best, free, instances }) => [
        formatPosition(best.position),
        String(instances),
        `${Math.round(free.cpu / instances)}%`,
        `${Math.round(free.memory / instances)}%`,
        printable(`${best.address}:${best.port}`),
      ]),
    },
    lineWidth,
  );
}

function formatGroups(groups: ServiceUsersView['groups'], lineWidth?: number): string {
  return formatSectionTable(
    {
      head: ['NETWORKS', 'USERS', 'ROUND TRIP', 'NEAR', 'INSTANCE'],
      rows: groups.map(({ instance, latencyMs, networks, position, users }) => [
        networks.length > 1
          ? `${networks[0]} and ${networks.length - 1} more`
          : (networks[0] ?? ''),
        String(users),
        `${Math.round(latencyMs)} ms`,
        formatPosition(position),
        instance,
      ]),
    },
    lineWidth,
  );
}

function formatMoves(moves: ServiceUsersView['moves'], lineWidth?: number): string {
  return formatSectionTable(
    {
      head: ['TIME', 'NETWORK', 'FROM', 'TO', 'STATE'],
      rows: moves.map(({ atMs, from, network, state, to }) => [
        formatTime(atMs),
        network,
        from,
        printable(to),
        state,
      ]),
    },
    lineWidth,
  );
}

function formatFailures(failures: ServiceUsersView['failedMoves'], lineWidth?: number): string {
  const table = formatSectionTable(
    {
      head: ['NETWORK', 'STAYED AT', 'CAUSE', 'NEXT ATTEMPT'],
      rows: failures.map(({ cause, from, network, retryAtMs }) => [
        network,
        from,
        cause,
        retryAtMs === null ? 'none, some have arrived' : formatTime(retryAtMs),
      ]),
    },
    lineWidth,
  );
  const reasons = new Set(failures.map(({ cause, reason }) => `${cause}: ${printable(reason)}\n`));
  return table + [...reasons].join('').replaceAll('; ', ';\n  ').replaceAll(', or ', ',\n  or ');
}

function formatPosition({ latitude, longitude }: { latitude: number; longitude: number }): string {
  return `${latitude.toFixed(2)}, ${longitude.toFixed(2)}`;
}
