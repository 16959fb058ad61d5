/** The users of a self-organising service: on the map, and in tables. */
import type { ServiceUsersView } from '../../../../src/core/model/spec/self-organising.ts';
import type { InstanceView, ServiceView } from '../../../../src/core/model/views/views.ts';
import { usePolling } from '../../api/use-polling.ts';
import { ageColumn, linkColumn } from '../../components/columns.tsx';
import { Meter } from '../../components/meter.tsx';
import { Columns, Section } from '../../components/page.tsx';
import { Empty, ErrorNotice } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { href } from '../../state/router.ts';
import { UserMap } from './user-map.tsx';

/** Poll frequently, because a migration only takes a few seconds. */
const USERS_MS = 1_000;

type RowOf<List extends 'instances' | 'groups' | 'moves'> = ServiceUsersView[List][number];

const USE_COLUMNS: readonly TableColumn<RowOf<'instances'>>[] = [
  linkColumn(
    'Instance',
    ({ id }) => id,
    ({ id }) => href('instances', id),
  ),
  resourceColumn('CPU', 'cpu'),
  resourceColumn('Memory', 'memory'),
  {
    title: 'Note',
    value: ({ overload, isIdle, copies, mostCopies }) =>
      [
        overload && `lacks ${overload}`,
        isIdle && 'no users',
        mostCopies > 1 && `${copies} of at most ${mostCopies} copies`,
      ]
        .filter(Boolean)
        .join(', '),
  },
];

function resourceColumn(
  title: string,
  resource: 'cpu' | 'memory',
): TableColumn<RowOf<'instances'>> {
  return {
    title,
    width: '6.5rem',
    value: ({ resources }) => resources[resource],
    cell: ({ resources }) => <Meter ratio={resources[resource] / 100} />,
  };
}

const GROUP_COLUMNS: readonly TableColumn<RowOf<'groups'>>[] = [
  { title: 'Networks', value: ({ networks }) => networks.join(', ') },
  { title: 'Users', width: '3.5rem', value: ({ users }) => users },
  {
    title: 'Round trip',
    width: '5.5rem',
    value: ({ latencyMs }) => latencyMs,
    cell: ({ latencyMs }) => `${Math.round(latencyMs)} ms`,
  },
  { title: 'Instance', value: ({ instance }) => instance },
];

const MOVE_COLUMNS: readonly TableColumn<RowOf<'moves'>>[] = [
  ageColumn(({ atMs }) => atMs),
  { title: 'Users of', width: '30%', value: ({ network }) => network },
  { title: 'From', value: ({ from }) => from },
  { title: 'To', value: ({ to }) => to },
  { title: 'State', value: ({ state }) => state },
];

interface ServiceUsersProps {
  readonly service: ServiceView;
  readonly instances: readonly InstanceView[];
}

export function ServiceUsers({ service, instances }: ServiceUsersProps) {
  const path = `/v1/services/${encodeURIComponent(service.name)}/users`;
  const { value: users, error } = usePolling<ServiceUsersView>(path, USERS_MS);
  if (users === null) return <ErrorNotice error={error} />;
  const limitMs = service.spec.selfOrganising?.latency;
  return (
    <Columns>
      <Section title="Instances and users">
        <UserMap users={users} instances={instances} />
      </Section>
      <div class="stack">
        <Section title="Machine utilisation">
          <Table
            label="machines"
            rows={users.instances}
            columns={USE_COLUMNS}
            keyOf={({ id }) => id}
          />
        </Section>
        {limitMs !== undefined && (
          <Section title={`Users with round trips above ${limitMs} ms`}>
            <Table
              label="groups of users"
              rows={users.groups}
              columns={GROUP_COLUMNS}
              keyOf={({ instance, networks }) => `${instance} ${networks[0]}`}
            />
          </Section>
        )}
        {users.failedMoves.length > 0 && (
          <Section title="Users who have not arrived">
            <ul>
              {users.failedMoves.toReversed().map(({ from, network, reason }) => (
                <li key={network}>
                  Users of {network} stay at {from}: {reason}.
                </li>
              ))}
            </ul>
          </Section>
        )}
        <Section title="Migrations">
          <Table
            label="migrations"
            rows={users.moves.toReversed()}
            columns={MOVE_COLUMNS}
            keyOf={({ network, atMs }) => `${network} ${atMs}`}
            empty={<Empty title="No users have moved" />}
          />
        </Section>
      </div>
    </Columns>
  );
}
