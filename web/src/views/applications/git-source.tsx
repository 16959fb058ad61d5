/** The Git source of an application, and how a commit appears on any page. */
import type { GitCommit } from '../../../../src/core/model/application-requests.ts';
import type { GitSourceView } from '../../../../src/features/git/core/schema.ts';
import { usePolling } from '../../api/use-polling.ts';
import { Badge } from '../../components/badge.tsx';
import { Facts, Section } from '../../components/page.tsx';
import { Notice } from '../../components/states.tsx';
import type { HealthLevel } from '../../state/health.ts';

const HEALTH: Readonly<Record<GitSourceView['state'], HealthLevel>> = {
  pending: 'busy',
  synced: 'good',
  drifted: 'warning',
  'rolled-back': 'bad',
  failed: 'bad',
  suspended: 'idle',
};

export function GitSourceSection({ name }: { readonly name: string }) {
  // The list is read because most applications have no source, which would be a failed request.
  const sources = usePolling<{ items: GitSourceView[] }>('/v1/gitsources').value?.items;
  const source = sources?.find((one) => one.name === name);
  if (!source) return null;
  const { commit, drift, reason, spec, state } = source;
  const facts = {
    State: <Badge health={HEALTH[state]} label={state.replace('-', ' ')} />,
    Repository: <span class="repository">{spec.repository}</span>,
    Ref: spec.ref,
    Path: spec.path !== '.' && spec.path,
    'Applied as': spec.user,
    'Manual changes': spec.drift === 'revert' ? 'reverted' : 'reported',
  };
  return (
    <Section title="Git source" actions={commit && <Commit {...commit} />}>
      {reason !== drift && (
        <Notice health="bad" title="The last sync failed">
          {reason}
        </Notice>
      )}
      {drift && (
        <Notice health="warning" title="The application differs from its commit">
          {drift}
        </Notice>
      )}
      <Facts facts={facts} />
    </Section>
  );
}

export function Commit({ author, id, subject }: GitCommit) {
  return (
    <p class="commit">
      <code title={id}>{id.slice(0, 8)}</code> {subject} <span class="muted">by {author}</span>
    </p>
  );
}
