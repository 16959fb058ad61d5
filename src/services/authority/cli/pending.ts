/** Shows the members that have not caught up with a rotation. */
import { accept } from '../../../cli/api/accept.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { unlessForbidden } from '../../../cli/api/unless-forbidden.ts';
import type { StatusPart } from '../../../cli/feature.ts';
import { section } from '../../../cli/output/fields.ts';
import { printable } from '../../../cli/shell.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { type AuthorityView, authorityViewSchema } from '../core/schema.ts';

export async function readAuthority(transport: ApiTransport): Promise<AuthorityView> {
  return accept(authorityViewSchema, await transport.json('GET', '/v1/authority'));
}

export function unapprovedOf({ pending }: AuthorityView): string[] {
  return pending.filter(({ state }) => state === 'needs approval').map(({ name }) => name);
}

/** Members that need approval would otherwise just look offline. */
export async function readStatusPart(transport: ApiTransport): Promise<StatusPart> {
  const view = await unlessForbidden(readAuthority(transport), null);
  const unapproved = view ? unapprovedOf(view) : [];
  if (unapproved.length === 0) return { fields: {}, text: '' };
  const text = `${listNames(unapproved)}\nAdmit each one with: ${transport.program} authority approve NAME\n`;
  return {
    fields: { unapproved },
    text: section('Refused since the CA was distrusted', printable(text)),
  };
}
