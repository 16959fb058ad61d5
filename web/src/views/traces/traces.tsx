/** The traces of requests, and the state of their export (ADR 0043). */
import { describeSpan, formatOffset } from '../../../../src/features/telemetry/cli/span-texts.ts';
import type { BufferList, BufferView } from '../../../../src/features/telemetry/core/schema.ts';
import type { TraceView } from '../../../../src/features/telemetry/core/trace-views.ts';
import { usePolling } from '../../api/use-polling.ts';
import { Age } from '../../components/age.tsx';
import { ageColumn, linkColumn } from '../../components/columns.tsx';
import { Facts, Page, Section } from '../../components/page.tsx';
import { ErrorNotice, Loading, Notice } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { isChosen } from '../../state/namespace.ts';
import { href } from '../../state/router.ts';
import { may } from '../../state/user.ts';
import { Unanswered } from '../missing.tsx';

/** A trace is polled rarely, because each request goes to the sites that it has reached. */
const TRACE_MS = 15_000;

const COLUMNS: readonly TableColumn<TraceView>[] = [
  linkColumn(
    'Request',
    ({ name }) => name,
    ({ id }) => href('traces', id),
  ),
  { title: 'Subject', value: ({ subject }) => subject },
  { title: 'User', isOptional: true, value: ({ user }) => user },
  { title: 'Problem', isOptional: true, wraps: true, value: ({ problem }) => problem },
  ageColumn(({ startMs }) => startMs),
];

const BUFFER_COLUMNS: readonly TableColumn<BufferView>[] = [
  { title: 'Signal', width: '4.5rem', value: ({ signal }) => signal },
  { title: 'Waiting', width: '5rem', value: ({ records }) => records },
  { title: 'Dropped', width: '5.5rem', value: ({ dropped }) => dropped },
  { title: 'Problem', wraps: true, value: ({ problem }) => problem },
];

export function TraceList() {
  const { value, error } = usePolling<{ items: TraceView[] }>('/v1/traces');
  // Only this orchestrator's buffers, so that an open page causes no traffic to every site.
  const buffers = usePolling<BufferList>(may('system.read') ? '/v1/export-buffers' : null);
  const { items = [] } = buffers.value ?? {};
  const traces = value?.items.filter(
    ({ namespace }) => !namespace || isChosen({ namespace, level: 0 }),
  );
  return (
    <Page title="Traces">
      <ErrorNotice error={error ?? buffers.error} />
      {items.length > 0 && (
        <Section title="Export from this orchestrator">
          <Table
            label="buffers"
            rows={items}
            columns={BUFFER_COLUMNS}
            keyOf={({ signal }) => signal}
          />
        </Section>
      )}
      <Section title="Requests">
        {traces ? (
          <Table
            label="traces"
            rows={traces.reverse()}
            columns={COLUMNS}
            keyOf={({ id }) => id}
            isPaged
          />
        ) : (
          <Loading />
        )}
      </Section>
    </Page>
  );
}

export function TracePage({ name }: { readonly name: string }) {
  const { value, error } = usePolling<TraceView>(
    `/v1/traces/${encodeURIComponent(name)}`,
    TRACE_MS,
  );
  if (value === null) return <Unanswered noun="trace" view="traces" name={name} error={error} />;
  const { id, problem, spans = [], startMs, unanswered = [], user } = value;
  const columns: readonly TableColumn<(typeof spans)[number]>[] = [
    {
      title: 'Time',
      width: '5.5rem',
      value: (span) => (span.kind === 'request' ? span.startMs : span.endMs),
      cell: (span) => formatOffset(span, startMs),
    },
    { title: 'At', width: '22%', wraps: true, value: ({ replica, site }) => site || replica },
    {
      title: 'Step',
      wraps: true,
      value: describeSpan,
      cell: (span) => (
        <div style={{ marginLeft: `${Math.min(span.depth, 8) * 2}%` }}>{describeSpan(span)}</div>
      ),
    },
  ];
  return (
    <Page title={value.name}>
      <ErrorNotice error={error} />
      {problem && (
        <Notice health="warning" title="This request ran into a problem">
          {problem}
        </Notice>
      )}
      {unanswered.length > 0 && (
        <Notice health="warning" title="Steps are missing from sites that did not respond">
          {unanswered.map(({ cluster }) => cluster).join(', ')}
        </Notice>
      )}
      <Facts facts={{ Trace: id, User: user, Age: <Age sinceMs={startMs} /> }} />
      <Table label="steps" rows={spans} columns={columns} keyOf={(span) => span.id} isPaged />
    </Page>
  );
}
