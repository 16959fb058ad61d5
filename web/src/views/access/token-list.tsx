/** The tokens that the user may see, most recently used first. */
import { formatAge } from '../../../../src/cli/output/age.ts';
import {
  describeHolder,
  describeIssuer,
  describeRevocation,
} from '../../../../src/core/model/views/describe-token.ts';
import type { RevocationResponse } from '../../../../src/core/model/views/revocation.ts';
import type { TokenView } from '../../../../src/core/model/views/views.ts';
import { ActionButton } from '../../actions/action-dialog.tsx';
import { revokeToken } from '../../actions/actions.ts';
import { usePolling } from '../../api/use-polling.ts';
import { Page } from '../../components/page.tsx';
import { PolledTable } from '../../components/polled-table.tsx';
import { Empty, Notice } from '../../components/states.tsx';
import type { TableColumn } from '../../components/table.tsx';
import { nowMs } from '../../state/clock.ts';
import { may, user } from '../../state/user.ts';
import { CreateTokenButton } from './create-token.tsx';

const COLUMNS: readonly TableColumn<TokenView>[] = [
  { title: 'Token', value: ({ id }) => id },
  {
    title: 'For',
    wraps: true,
    value: (token) => describeHolder(token) + (isOwn(token.id) ? ' (this session)' : ''),
  },
  { title: 'Issuer', wraps: true, value: describeIssuer, isOptional: true },
  {
    title: 'Uses left',
    width: '6rem',
    value: ({ role, usesLeft }) => usesLeft ?? (role === 'user' ? '' : 'any'),
    isOptional: true,
  },
  {
    title: 'Expires',
    width: '6rem',
    value: ({ expiresAtMs }) => expiresAtMs ?? Number.MAX_SAFE_INTEGER,
    cell: describeExpiry,
    isOptional: true,
  },
  {
    title: 'Last used',
    value: ({ lastUses: [last] = [] }) => -(last?.atMs ?? 0),
    cell: ({ lastUses: [last] = [] }) =>
      last && `${formatAge(nowMs.value - last.atMs)} ago, from ${last.address}`,
    isOptional: true,
  },
  {
    title: 'Actions',
    width: '6rem',
    value: () => '',
    cell: (token) =>
      mayRevoke(token) && (
        <ActionButton verb="Revoke" subject={token.id} action={revokeToken(token.id)} isDestructive>
          <p>
            This token for {describeHolder(token)} stops working at once, and at an offline site
            when the site reconnects. So do the tokens that were created with it. Machines that have
            joined with them remain members.
          </p>
          {isOwn(token.id) && (
            <Notice health="warning" title="You are signed in with this token">
              Revoking it signs you out.
            </Notice>
          )}
          <Consequences path={revokeToken(token.id).path} />
        </ActionButton>
      ),
  },
];

function isOwn(id: string): boolean {
  return user.value?.token?.id === id;
}

/** What else ends with the token or user at `path`. */
export function Consequences({ path }: { readonly path: string }) {
  const { value } = usePolling<RevocationResponse>(`${path}/revocation`);
  const facts = value?.revocation;
  if (!facts) return null;
  return (
    <>
      <ul>
        {describeRevocation(facts).map((line) => (
          <li key={line}>{line}</li>
        ))}
      </ul>
      {facts.ended.length > 0 && (
        <p>
          To keep one of these tokens, run the command with <code>--keep ID</code>.
        </p>
      )}
    </>
  );
}

function mayRevoke({ role, user: holder }: TokenView): boolean {
  if (may('users.write')) return true;
  if (holder !== undefined) return holder === user.value?.name;
  return role !== 'admin' && role !== 'viewer' && may('nodes.write');
}

function describeExpiry({ expiresAtMs }: TokenView): string {
  if (expiresAtMs === null) return 'never';
  return expiresAtMs <= nowMs.value ? 'expired' : `in ${formatAge(expiresAtMs - nowMs.value)}`;
}

export function TokenList() {
  return (
    <Page title="Tokens" actions={<CreateTokenButton />}>
      <PolledTable
        label="tokens"
        path="/v1/tokens"
        columns={COLUMNS}
        keyOf={({ id }) => id}
        isPaged
        empty={<Empty title="No tokens" />}
      />
    </Page>
  );
}
