/** Events, newest first. */
import { wordForUsers } from '../../../../src/core/base/site-word.ts';
import type { EventView } from '../../../../src/core/model/views/views.ts';
import { Age } from '../../components/age.tsx';
import { Badge } from '../../components/badge.tsx';
import { Page } from '../../components/page.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { chosen } from '../../state/live.ts';
import { clusterHref } from '../../state/places.ts';
import { href } from '../../state/router.ts';

const COLUMNS: readonly TableColumn<EventView>[] = [
  {
    title: 'Age',
    width: '4.5rem',
    value: ({ atMs }) => -atMs,
    cell: ({ atMs }) => <Age sinceMs={atMs} />,
  },
  {
    title: 'Level',
    width: '6.5rem',
    isOptional: true,
    value: ({ level }) => level,
    cell: ({ level }) => <Badge health={level === 'info' ? 'idle' : 'warning'} label={level} />,
  },
  {
    title: 'Subject',
    width: '26%',
    value: ({ subject }) => subject.replace(/^cluster\//, 'site/'),
    cell: ({ subject }) => <Subject subject={subject} />,
  },
  { title: 'Message', wraps: true, value: ({ message }) => message },
];

export function EventList() {
  return (
    <Page title="Events">
      <EventTable events={chosen.events.value} isPaged />
    </Page>
  );
}

interface EventTableProps {
  /** Oldest first. */
  readonly events: readonly EventView[];
  readonly isPaged?: boolean;
}

export function EventTable({ events, isPaged = false }: EventTableProps) {
  return (
    <Table
      label="events"
      rows={events.toReversed()}
      columns={COLUMNS}
      isPaged={isPaged}
      keyOf={({ sequence }) => sequence}
    />
  );
}

function Subject({ subject }: { readonly subject: string }) {
  const [, kind, name = ''] =
    /^(application|service|instance|node|cluster|site)\/(.+)$/.exec(subject) ?? [];
  if (kind === undefined) return <>{subject}</>;
  const word = wordForUsers(kind);
  return (
    <a href={word === 'site' ? clusterHref(name) : href(`${kind}s`, name)}>
      {word}/{name}
    </a>
  );
}
