/** One decision record: the candidates with the loads that the leader saw, and its choice. */
import { readableBytes, readableCpu, readablePercent } from '../../../../src/cli/output/amounts.ts';
import { CAUSES, moduleScoreOf, othersOf, whyOf } from '../../../../src/cli/texts/decisions.ts';
import { keyOfService } from '../../../../src/cli/texts/services.ts';
import type {
  CandidateFacts,
  DecisionRecord,
  PlacementFacts,
} from '../../../../src/core/model/views/decisions.ts';
import { Command } from '../../actions/command.tsx';
import { usePolling } from '../../api/use-polling.ts';
import { Age } from '../../components/age.tsx';
import { Badge } from '../../components/badge.tsx';
import { Meter } from '../../components/meter.tsx';
import { Facts, Page, Section } from '../../components/page.tsx';
import { Notice } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { services } from '../../state/live.ts';
import { href } from '../../state/router.ts';
import { Unanswered } from '../missing.tsx';

/** A record never changes, so only a failed request needs repeating. */
const RECORD_MS = 30_000;

export function DecisionPage({ name }: { readonly name: string }) {
  const path = `/v1/decisions/${encodeURIComponent(name)}`;
  const { value: record, error } = usePolling<DecisionRecord>(path, RECORD_MS);
  if (record === null)
    return <Unanswered noun="decision" view="decisions" name={name} error={error} />;
  const { instance, service, choice, cause, seen, replaces, leader, term, votes } = record;
  const shownService = services.value.find((one) => keyOfService(one) === service)?.name ?? service;
  const facts = {
    Instance: <a href={href('instances', instance)}>{instance}</a>,
    Service: <a href={href('services', shownService)}>{shownService}</a>,
    Replaces: replaces && <a href={href('instances', replaces)}>{replaces}</a>,
    'Decided by': `${leader}, in term ${term}`,
    Votes: votes.map(({ voter, load }) => `${voter} (load ${readablePercent(load)})`).join(', '),
    Age: <Age sinceMs={record.atMs} />,
  };
  return (
    <Page title={`Decision ${name}`} actions={<Command words={['decisions', 'show', name]} />}>
      <Notice health="good" title={`${instance} was placed on ${choice}`}>
        <p>Cause: {CAUSES[cause]}.</p>
        {seen && <p>{`${choice} was ${whyOf(record, seen)}.`}</p>}
      </Notice>
      <Facts facts={facts} />
      {seen && (
        <Section title="Candidates, as the leader saw them">
          <Table
            label="candidates"
            rows={seen.candidates}
            columns={candidateColumns(choice, seen)}
            keyOf={(candidate) => candidate.name}
          />
          <p class="muted">{othersOf(seen)}</p>
        </Section>
      )}
      <Section title="Hashes">
        <pre>{`this record: ${record.hash}\nprevious:    ${record.before}`}</pre>
      </Section>
    </Page>
  );
}

function candidateColumns(
  choice: string,
  seen: PlacementFacts,
): readonly TableColumn<CandidateFacts>[] {
  const ofModule = {
    title: 'Module',
    width: '5rem',
    value: (one: CandidateFacts) => moduleScoreOf(seen, one),
  };
  return [
    {
      title: 'Candidate',
      value: ({ name }) => name,
      cell: ({ name }) =>
        name === choice ? <Badge health="good" label={`${name} (chosen)`} /> : name,
    },
    ...(seen.module?.scores.length ? [ofModule] : []),
    {
      title: 'Score',
      width: '4.5rem',
      value: (one) => one.score,
      cell: (one) => one.score.toFixed(3),
    },
    {
      title: 'Load after',
      width: '7.5rem',
      value: ({ load }) => load,
      cell: ({ load }) => <Meter ratio={load}>{readablePercent(load)}</Meter>,
    },
    {
      title: 'CPU free',
      isOptional: true,
      value: ({ cpuMilli }) => cpuMilli,
      cell: ({ cpuMilli }) => readableCpu(cpuMilli),
    },
    {
      title: 'Memory free',
      isOptional: true,
      value: ({ memoryBytes }) => memoryBytes,
      cell: ({ memoryBytes }) => readableBytes(memoryBytes),
    },
  ];
}
