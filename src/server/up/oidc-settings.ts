/** The flags for OpenID Connect, and their stored form. */
import type { Command } from 'commander';
import * as z from 'zod/mini';
import { CodedError } from '../../core/model/errors.ts';
import { type OidcSettings, oidcClientSchema } from '../../core/model/oidc.ts';
import { validate } from '../../core/model/validation.ts';

export const oidcSettingsSchema = z.extend(oidcClientSchema, { groupsClaim: z.string() });

const OIDC_DEFAULTS = { clientId: 'tendril', groupsClaim: 'groups' } as const;

export interface OidcFlags {
  /** false: `--no-oidc-issuer`. */
  readonly oidcIssuer?: string | false | undefined;
  readonly oidcClientId?: string | undefined;
  readonly oidcGroupsClaim?: string | undefined;
}

export function addOidcFlags(command: Command): void {
  const { clientId, groupsClaim } = OIDC_DEFAULTS;
  command
    .option('--oidc-issuer <URL>', 'accept the users of this identity provider')
    .option('--oidc-client-id <ID>', `id of tendril at the provider (default: ${clientId})`)
    .option('--oidc-groups-claim <NAME>', `claim with the groups (default: ${groupsClaim})`)
    .option('--no-oidc-issuer', 'accept these users no more');
}

/** Undefined: there is no provider. Throws `invalid_request`. */
export function settleOidc(flags: OidcFlags, stored?: OidcSettings): OidcSettings | undefined {
  const { oidcIssuer: issuer = stored?.issuer, oidcClientId, oidcGroupsClaim } = flags;
  if (issuer === false || (issuer ?? oidcClientId ?? oidcGroupsClaim) === undefined)
    return undefined;
  const before = stored ?? OIDC_DEFAULTS;
  const settings = validate(oidcSettingsSchema, {
    issuer,
    clientId: oidcClientId ?? before.clientId,
    groupsClaim: oidcGroupsClaim ?? before.groupsClaim,
  });
  if (settings.ok) return settings.value;
  throw new CodedError(
    'invalid_request',
    settings.error[0]?.field === 'issuer'
      ? '--oidc-issuer: expected the https:// address of the provider'
      : '--oidc-client-id: expected 1 to 256 characters',
  );
}
