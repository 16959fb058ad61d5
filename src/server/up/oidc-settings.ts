/** The flags for OpenID Connect, and their stored form. */
import type { Command } from 'commander';
import * as z from 'zod/mini';
import { CodedError } from '../../core/model/errors.ts';
import { defaultClientId, type OidcSettings, oidcClientSchema } from '../../core/model/oidc.ts';
import { validate } from '../../core/model/validation.ts';

export const oidcSettingsSchema = z.extend(oidcClientSchema, {
  clientId: z.optional(oidcClientSchema.shape.clientId),
  groupsClaim: z.string(),
});
type StoredOidcSettings = z.output<typeof oidcSettingsSchema>;

const GROUPS_CLAIM = 'groups';

export interface OidcFlags {
  /** False for `--no-oidc-issuer`. */
  readonly oidcIssuer?: string | false | undefined;
  readonly oidcClientId?: string | undefined;
  readonly oidcGroupsClaim?: string | undefined;
}

export function addOidcFlags(command: Command): void {
  command
    .option('--oidc-issuer <URL>', 'accept users from this OpenID Connect provider')
    .option('--oidc-client-id <ID>', 'client id at the provider (default: derived from the CA)')
    .option('--oidc-groups-claim <NAME>', `claim with the groups (default: ${GROUPS_CLAIM})`)
    .option('--no-oidc-issuer', 'stop accepting OpenID Connect users');
}

/**
 * Merges the OpenID Connect flags into the stored settings. Returns undefined if no provider is
 * configured. Throws `invalid_request`.
 */
export function settleOidc(
  flags: OidcFlags,
  stored?: StoredOidcSettings,
): StoredOidcSettings | undefined {
  const { oidcIssuer: issuer = stored?.issuer, oidcClientId, oidcGroupsClaim } = flags;
  if (issuer === false || (issuer ?? oidcClientId ?? oidcGroupsClaim) === undefined)
    return undefined;
  const settings = validate(oidcSettingsSchema, {
    issuer,
    clientId: oidcClientId ?? stored?.clientId,
    groupsClaim: oidcGroupsClaim ?? stored?.groupsClaim ?? GROUPS_CLAIM,
  });
  if (settings.ok) return settings.value;
  throw new CodedError(
    'invalid_request',
    settings.error[0]?.field === 'issuer'
      ? '--oidc-issuer: expected the https:// address of the provider'
      : '--oidc-client-id: expected 1 to 256 characters',
  );
}

/** Fills in the default client id, which is not known before the orchestrator has a CA. */
export function completeOidc(stored: StoredOidcSettings, caFingerprint: string): OidcSettings {
  return { ...stored, clientId: stored.clientId ?? defaultClientId(caFingerprint) };
}
