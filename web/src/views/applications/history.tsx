/** The versions of an application, newest first, with who changed what. */
import type {
  ApplicationView,
  MemberChange,
} from '../../../../src/services/applications/core/view-schema.ts';
import './applications.css';
import { Age } from '../../components/age.tsx';
import { Badge } from '../../components/badge.tsx';
import { Empty } from '../../components/states.tsx';
import { Commit } from './git-source.tsx';
import { describeCause, versionCondition } from './versions.ts';

export function ApplicationHistory({ application }: { readonly application: ApplicationView }) {
  const { version: current, versions } = application;
  if (versions.length === 0) return <Empty title="No version has worked here yet" />;
  return (
    <ol class="card history" aria-label="History">
      {versions.toReversed().map((one) => (
        <li key={one.version}>
          <div class="result-head">
            <strong>Version {one.version}</strong>
            <Badge {...versionCondition(one, current)} />
            <span class="muted">
              {describeCause(one)} <Age sinceMs={one.createdAtMs} /> ago
            </span>
          </div>
          {one.commit && <Commit {...one.commit} />}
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
          {fields.map(({ after, before, field }) => [
            before !== null && <del key={`-${field}`}>{`- ${field}: ${before}\n`}</del>,
            after !== null && <ins key={`+${field}`}>{`+ ${field}: ${after}\n`}</ins>,
          ])}
        </pre>
      )}
    </div>
  );
}
