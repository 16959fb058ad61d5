/** The versions of an application, newest first, with who changed what. */
import type {
  ApplicationView,
  MemberChange,
} from '../../../../src/services/applications/core/view-schema.ts';
import './applications.css';
import { describeCause } from '../../../../src/cli/texts/services.ts';
import { usePolling } from '../../api/use-polling.ts';
import { Age } from '../../components/age.tsx';
import { Badge } from '../../components/badge.tsx';
import { Empty } from '../../components/states.tsx';
import { Commit } from './git-source.tsx';
import { versionCondition } from './versions.ts';

export function ApplicationHistory({ application }: { readonly application: ApplicationView }) {
  // The watch sends new rows at once, but not a verdict that follows from a halt or a report.
  const path = `/v1/applications/${encodeURIComponent(application.name)}`;
  const polled = usePolling<ApplicationView>(application.owner === 'user' ? path : null).value;
  const isCurrent =
    polled?.versions.at(-1)?.createdAtMs === application.versions.at(-1)?.createdAtMs;
  const { versions } = (isCurrent && polled) || application;
  if (versions.length === 0) return <Empty title="No history" />;
  return (
    <ol class="card history" aria-label="History">
      {versions.toReversed().map((one, at) => (
        <li key={versions.length - at}>
          <div class="result-head">
            <strong>Version {one.version || '-'}</strong>
            <Badge {...versionCondition({ ...one, isPresent: at === 0 })} />
            <span class="muted">
              {describeCause(one)} {one.author && `by ${one.author}`}{' '}
              <Age sinceMs={one.createdAtMs} /> ago
            </span>
          </div>
          {one.cause === 'apply' && one.commit && <Commit {...one.commit} />}
          {one.reason && <p>{one.reason}</p>}
          {one.changes.map((change) => (
            <Change key={`${change.kind}/${change.name}`} {...change} />
          ))}
        </li>
      ))}
    </ol>
  );
}

function Change({ effect, fields, kind, name }: MemberChange) {
  return (
    <div>
      {kind.toLowerCase()}/{name} <span class="muted">{effect}</span>
      {fields.length > 0 && (
        <pre class="difference">
          {fields.map(({ after, before, field }) =>
            // Hidden values look equal although they differ.
            before === after
              ? `  ${field} changed\n`
              : [
                  before !== null && <del key={`-${field}`}>{`- ${field}: ${before}\n`}</del>,
                  after !== null && <ins key={`+${field}`}>{`+ ${field}: ${after}\n`}</ins>,
                ],
          )}
        </pre>
      )}
    </div>
  );
}
