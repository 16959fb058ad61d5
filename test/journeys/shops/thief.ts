/**
 * A thief with the files of a box. Credentials are found by their format and routes in the API's
 * own description, so that new ones are tried without a change here.
 */
import { createPrivateKey, generateKeyPairSync, randomBytes, X509Certificate } from 'node:crypto';
import { Agent, request } from 'node:https';
import type { Duplex } from 'node:stream';
import { makeCertificateRequest } from '../../../src/adapters/tls/certificate-request.ts';
import { certificateFingerprint } from '../../../src/adapters/tls/fingerprint.ts';
import { hashSecret } from '../../../src/adapters/tls/token-secret.ts';
import { PROTOCOL_VERSION } from '../../../src/core/model/protocol-version.ts';
import { shortenMachineId } from '../../../src/services/enrolment/core/schema.ts';
import type { SystemdBox } from '../../rig/systemd-box.ts';
import { SITES } from './layout.ts';
import { LOST_SITE } from './recovery.ts';

/** A token, a PEM block, or the secret with which the box has enrolled. */
const CREDENTIAL = String.raw`tdl1\.\w+\.\w+\.[\w-]+|-----BEGIN [A-Z ]+-----[^-]+-----END [A-Z ]+-----|"secret":"[\w-]{43}"`;
const NOWHERE = 'https://127.0.0.1:1';
const UPGRADES = ['/mqtt', '/peer', '/v1/tunnel', '/v1/streams/x1', '/v1/replicas/streams/x1'];
const UPGRADE_HEADERS = {
  connection: 'Upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': 'AAAAAAAAAAAAAAAAAAAAAA==',
  'sec-websocket-protocol': 'mqtt',
};

interface StolenCredential {
  readonly label: string;
  readonly token?: string;
  readonly tls?: { readonly key: string; readonly cert: string };
}

interface ProbeResult {
  readonly status: number;
  readonly text: string;
  /** The connection, if it was upgraded. */
  readonly socket?: Duplex;
}

export class Thief {
  readonly #found = new Set<string>();
  readonly #routes: readonly string[];
  readonly #serial: string;

  /** Each route is `METHOD /path`. `serial` is that of the stolen box. */
  constructor(routes: readonly string[], serial: string) {
    this.#routes = [...routes, ...UPGRADES.map((path) => `UPGRADE ${path}`)];
    this.#serial = serial;
  }

  /** Adds the credentials on the box to those from earlier copies. */
  async copy(box: SystemdBox): Promise<void> {
    const folders = [box.dataDirectory, '/etc', '/root', '/var/log'];
    const matches = await box.run('grep', '-rhoazP', '-D', 'skip', '-e', CREDENTIAL, ...folders);
    // A PEM block may be a string in JSON, or indented in YAML.
    for (const match of matches.split('\0')) this.#found.add(match.replace(/\\n|\n +/g, '\n'));
  }

  /** Each certificate whose key is known. */
  get certificates(): StolenCredential[] {
    return this.#select(/BEGIN.*PRIVATE KEY/).flatMap((key) =>
      this.#select(/BEGIN CERTIFICATE-/).flatMap((cert) => {
        const parsed = new X509Certificate(cert);
        const label = `certificate ${parsed.subjectAltName?.split(',')[0] ?? parsed.subject}`;
        return parsed.checkPrivateKey(createPrivateKey(key)) ? { label, tls: { key, cert } } : [];
      }),
    );
  }

  /** Lists the routes that do not refuse a credential, unless they treat everybody the same. */
  async listOpenRoutes(port: number): Promise<string[]> {
    const anonymous = await this.#tryRoutes(port, { label: 'nothing' });
    const open: string[] = [];
    const tokens = await this.#listTokens(port);
    const bearers = tokens.map((token) => ({ label: `token ${token.split('.')[2]}`, token }));
    for (const credential of [...this.certificates, ...bearers])
      for (const [route, status] of await this.#tryRoutes(port, credential))
        if (!isRefusal(status) && status !== anonymous.get(route))
          open.push(`${route} gives ${status} to ${credential.label}`);
    return open;
  }

  /** Tries to join and to enrol with each token, and lists the attempts that are not refused. */
  async listAdmissions(port: number): Promise<string[]> {
    const agent = new Agent({ keepAlive: true, rejectUnauthorized: false });
    const admissions = new Set<string>();
    for (const token of await this.#listTokens(port))
      for (const [path, body] of this.#listJoinRequests()) {
        const { status, text } = await probe({ agent, port }, `POST ${path}`, { ...body, token });
        if (!isRefusal(status)) admissions.add(`${path} ${status} ${text}`);
      }
    agent.destroy();
    return [...admissions];
  }

  /** Opens a tunnel with each certificate that is accepted. */
  async openTunnels(port: number): Promise<Duplex[]> {
    const tunnels: Duplex[] = [];
    for (const { tls } of this.certificates) {
      const agent = new Agent({ ...tls, rejectUnauthorized: false });
      const { socket } = await probe({ agent, port }, 'UPGRADE /v1/tunnel');
      if (socket) tunnels.push(socket.resume());
    }
    return tunnels;
  }

  #listJoinRequests(): (readonly [path: string, body: object])[] {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const keyPem = String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
    const replica = { id: 'thief', url: NOWHERE, works: false, serverNames: [] };
    const joins = [...SITES, 'bonn'].flatMap((name) => {
      const common = { name, csrPem: makeCertificateRequest(keyPem, name), nowMs: Date.now() };
      return [
        ['/v1/join', { ...common, kind: 'cluster' }],
        ['/v1/join', { ...common, kind: 'node' }],
        ['/v1/replicas/join', { ...common, ...replica, role: 'voter', protocol: PROTOCOL_VERSION }],
      ] as const;
    });
    const facts = { hostname: 'box', serial: this.#serial, macAddresses: [] };
    const secrets = [...this.#secrets, randomBytes(32).toString('base64url')];
    const polls = secrets.map((secret) => ['/v1/enrol', { secret, facts }] as const);
    return [...polls, ...joins];
  }

  async #tryRoutes(port: number, { tls, token }: StolenCredential): Promise<Map<string, number>> {
    const agent = new Agent({ ...tls, keepAlive: true, rejectUnauthorized: false });
    const statuses = new Map<string, number>();
    // These fields are valid at the routes that validate a body before they check the membership.
    const csrPem = tls && makeCertificateRequest(tls.key, LOST_SITE);
    const hash = '0'.repeat(64);
    const fields = {
      csrPem,
      number: 1,
      reason: '',
      url: NOWHERE,
      caFingerprint: hash,
      secretHash: hash,
    };
    for (const route of this.#routes) {
      const body = /^(POST|PUT|PATCH)/.test(route) ? fields : undefined;
      const { socket, status } = await probe({ agent, port, token }, route, body);
      socket?.destroy();
      statuses.set(route, status);
    }
    agent.destroy();
    return statuses;
  }

  /**
   * Includes the join token that an approval makes of the box's own secret (ADR 0015). Each token
   * is rewritten to name the server's CA, so that only its secret can get it refused.
   */
  async #listTokens(port: number): Promise<string[]> {
    const agent = new Agent({ rejectUnauthorized: false });
    const { caPem } = JSON.parse((await probe({ agent, port }, 'GET /v1/ca')).text);
    const prefix = `tdl1.${certificateFingerprint(new X509Certificate(caPem))}`;
    const stored = this.#select(/^tdl1/).map((token) => token.split('.').slice(2).join('.'));
    const derived = this.#secrets.map((one) => `${shortenMachineId(hashSecret(one))}.${one}`);
    return [...new Set([...stored, ...derived])].map((rest) => `${prefix}.${rest}`);
  }

  get #secrets(): string[] {
    return this.#select(/^"secret"/).map((member) => JSON.parse(`{${member}}`).secret);
  }

  #select(pattern: RegExp): string[] {
    return [...this.#found].filter((one) => pattern.test(one));
  }
}

function isRefusal(status: number): boolean {
  return status === 401 || status === 403;
}

function probe(
  { agent, port, token }: { agent: Agent; port: number; token?: string | undefined },
  route: string,
  body?: object,
): Promise<ProbeResult> {
  const [verb, path] = route.split(' ');
  const headers = {
    ...(verb === 'UPGRADE' && UPGRADE_HEADERS),
    ...(token && { authorization: `Bearer ${token}` }),
    ...(body && { 'content-type': 'application/json' }),
  };
  const method = verb === 'UPGRADE' ? 'GET' : verb;
  return new Promise((resolve, reject) => {
    request({ host: '127.0.0.1', port, method, path, headers, agent })
      .on('error', (cause) => reject(new Error(`${route}: ${cause.message}`)))
      .on('upgrade', (_, socket) => {
        socket.on('error', () => socket.destroy());
        resolve({ status: 101, text: '', socket });
      })
      .on('response', (response) => {
        const status = response.statusCode ?? 0;
        if (response.headers['content-type']?.includes('event-stream'))
          resolve({ status, text: '', socket: response.socket });
        response.toArray().then((parts) => resolve({ status, text: parts.join('') }), reject);
      })
      .end(body && JSON.stringify(body));
  });
}
