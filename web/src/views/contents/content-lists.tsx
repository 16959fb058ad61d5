/** Configs and secrets, with what uses them. The API never returns the values of a secret. */
import { scopeOfName } from '../../../../src/core/access/scopes.ts';
import type { ConfigView } from '../../../../src/core/kinds/config/schema.ts';
import type { SecretView } from '../../../../src/core/kinds/secret/schema.ts';
import { applicationIn } from '../../../../src/core/model/spec/membership.ts';
import { describeSites } from '../../../../src/services/values/core/describe-sites.ts';
import { ApplyButton } from '../../actions/apply-button.tsx';
import { ageColumn } from '../../components/columns.tsx';
import { Page } from '../../components/page.tsx';
import { PolledTable } from '../../components/polled-table.tsx';
import { Empty } from '../../components/states.tsx';
import type { TableColumn } from '../../components/table.tsx';
import { isChosen } from '../../state/namespace.ts';
import { href } from '../../state/router.ts';
import { KeyDialog } from './key-dialog.tsx';
import { KeyList } from './key-list.tsx';

type Content = ConfigView | SecretView;

const nameColumn = (title: string): TableColumn<Content> => ({ title, value: ({ name }) => name });

const COLUMNS: readonly TableColumn<Content>[] = [
  {
    title: 'Used by',
    wraps: true,
    value: ({ usedBy }) => usedBy.join(', '),
    cell: ({ usedBy }) => usedBy.map((user, at) => [at > 0 && ', ', linkToUser(user)]),
    isOptional: true,
  },
  {
    title: 'Delivered to',
    wraps: true,
    value: ({ progress }) => describeDelivery(progress),
    isOptional: true,
  },
  {
    ...ageColumn(({ updatedAtMs }) => updatedAtMs),
    title: 'Changed',
    width: '6rem',
    isOptional: true,
  },
];

function keysColumn(kind: 'config' | 'secret'): TableColumn<Content> {
  return {
    title: 'Keys',
    wraps: true,
    value: ({ spec }) => Object.keys(spec.data).join(', '),
    cell: ({ labels, name, spec }) => (
      <KeyList target={{ kind, name, application: applicationIn(labels) }} values={spec.data} />
    ),
  };
}

const CONFIG_COLUMNS = [nameColumn('Config'), keysColumn('config'), ...COLUMNS];

const SECRET_COLUMNS: readonly TableColumn<SecretView>[] = [
  nameColumn('Secret'),
  keysColumn('secret'),
  { title: 'Sites', value: ({ spec }) => describeSites(spec), isOptional: true },
  ...COLUMNS,
];

/** `user` is the name of a service, or `task/NAME`. */
function linkToUser(user: string) {
  const [kind, name] = user.split('/');
  if (name === undefined) return <a href={href('services', user)}>{user}</a>;
  return kind === 'task' ? <a href={href('tasks', name)}>{user}</a> : user;
}

/** Only contents that nodes receive as files have a progress. */
function describeDelivery(progress: Content['progress']): string {
  if (!progress) return '';
  const { examples, lacking, ready } = progress;
  const missing = examples.map(({ node }) => node).join(', ');
  return `${ready} of ${ready + lacking} nodes${missing && `; not yet ${missing}`}`;
}

function selectChosen<Row extends Content>(rows: readonly Row[]): Row[] {
  return rows.filter(({ name }) => isChosen(scopeOfName(name)));
}

export function ConfigList() {
  return (
    <Page title="Configs" actions={<ApplyButton needs="configs.write" />}>
      <PolledTable<ConfigView>
        label="configs"
        path="/v1/configs"
        select={selectChosen}
        columns={CONFIG_COLUMNS}
        keyOf={({ name }) => name}
        empty={
          <Empty title="No configs">
            Apply a manifest with <code>kind: Config</code> to share settings between services.
          </Empty>
        }
      />
      <KeyDialog />
    </Page>
  );
}

export function SecretList() {
  return (
    <Page title="Secrets" actions={<ApplyButton needs="secrets.write" />}>
      <PolledTable<SecretView>
        label="secrets"
        path="/v1/secrets"
        select={selectChosen}
        columns={SECRET_COLUMNS}
        keyOf={({ name }) => name}
        empty={
          <Empty title="No secrets">
            Apply a manifest with <code>kind: Secret</code>. Its values are never shown.
          </Empty>
        }
      />
      <KeyDialog />
    </Page>
  );
}
