/** A real OpenID Connect provider on loopback: the package oidc-provider. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import Provider from 'oidc-provider';

const CLIENT_ID = 'tendril';
const SCOPE = 'openid email groups offline_access';

async function newKey() {
  const { privateKey } = await generateKeyPair('ES256', { extractable: true });
  return { privateKey, kid: randomUUID() };
}
type SigningKey = Awaited<ReturnType<typeof newKey>>;

export class IdentityProvider {
  /** The groups of each user. A change shows in the next ID token. */
  readonly groups = new Map<string, string[]>();
  /** The registered clients. A change counts after `replaceKey`. */
  readonly clientIds = [CLIENT_ID];
  idTokenSeconds = 3_600;
  /** While it is set, it answers all requests in the place of the provider. */
  fault: RequestListener | null = null;
  keyRequests = 0;
  readonly #server = createServer((request, response) => {
    if (request.url === '/jwks') this.keyRequests += 1;
    (this.fault ?? this.#running?.provider.callback())?.(request, response);
  });
  #running: (SigningKey & { readonly provider: Provider }) | undefined;

  static async start(): Promise<IdentityProvider> {
    const started = new IdentityProvider();
    await once(started.#server.listen(0, '127.0.0.1'), 'listening');
    await started.replaceKey();
    return started;
  }

  get issuer(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Logins stay: the providers of one process share their storage. */
  async replaceKey(): Promise<void> {
    const key = await newKey();
    const provider = new Provider(this.issuer, {
      jwks: { keys: [{ ...(await exportJWK(key.privateKey)), kid: key.kid }] },
      clients: this.clientIds.map((id) => ({
        client_id: id,
        token_endpoint_auth_method: 'none',
        id_token_signed_response_alg: 'ES256',
        grant_types: ['urn:ietf:params:oauth:grant-type:device_code', 'refresh_token'],
        response_types: [],
      })),
      claims: { email: ['email', 'email_verified'], groups: ['groups'] },
      conformIdTokenClaims: false,
      cookies: { keys: [randomUUID()] },
      features: { deviceFlow: { enabled: true }, devInteractions: { enabled: false } },
      ttl: {
        AccessToken: 600,
        DeviceCode: 600,
        Grant: 3_600,
        RefreshToken: 3_600,
        IdToken: () => this.idTokenSeconds,
      },
      findAccount: (_context, sub) => {
        const groups = this.groups.get(sub);
        const claims = { sub, email: `${sub}@example.org`, email_verified: true, groups };
        return groups && { accountId: sub, claims: () => claims };
      },
    });
    this.#running = { ...key, provider };
  }

  /** What the pages of the provider do when a user confirms the code. */
  async confirm(userCode: string, accountId: string): Promise<void> {
    const provider = this.#running?.provider;
    const code = await provider?.DeviceCode.findByUserCode(userCode.replace('-', ''));
    if (!provider || !code) throw new Error(`no code ${userCode}`);
    const grant = new provider.Grant({ accountId, clientId: code.clientId });
    grant.addOIDCScope(SCOPE);
    await Object.assign(code, { accountId, grantId: await grant.save(), scope: SCOPE }).save();
  }

  /** A token with the present key, and with claims that the provider might never issue. */
  sign(claims: object = {}): Promise<string> {
    if (!this.#running) throw new Error('the provider does not run');
    const exp = Math.floor(Date.now() / 1000) + this.idTokenSeconds;
    return new SignJWT({ iss: this.issuer, aud: CLIENT_ID, sub: 'ada', exp, ...claims })
      .setProtectedHeader({ alg: 'ES256', kid: this.#running.kid })
      .sign(this.#running.privateKey);
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }
}
