/** The words for tokens and revocations that the command line and the dashboard share. */
import { wordForUsers } from '../../base/site-word.ts';
import type { RevocationFacts } from './revocation.ts';
import type { TokenView } from './views.ts';

export function describeHolder({ name, role, user }: TokenView): string {
  return [wordForUsers(role), user ?? name].join(' ').trim();
}

export function describeIssuer({ issuer }: TokenView): string {
  if (issuer === undefined) return '';
  if (issuer === null) return 'not recorded';
  return [...issuer.users, ...(issuer.token ? [`token ${issuer.token}`] : [])].join(', ');
}

/** One line for each token and member. */
export function describeRevocation({ ended, kept, members }: RevocationFacts): string[] {
  const describe = (token: TokenView) => `token/${token.id} (${describeHolder(token)})`;
  return [
    ...ended.map((token) => `${describe(token)} ends too; issuer: ${describeIssuer(token)}`),
    ...kept.map((token) => `${describe(token)} stays valid; issuer: ${describeIssuer(token)}`),
    ...members.map(
      ({ kind, name, token }) =>
        `${wordForUsers(kind)}/${name} joined with token ${token}, and remains a member`,
    ),
  ];
}
