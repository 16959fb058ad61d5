/** Repositories on loopback, served by `git http-backend` behind TLS and by OpenSSH. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { createHash, createHmac } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import type { OrchestratorTarget } from '../../src/cli/context/target.ts';
import { freePort } from './free-port.ts';
import { rawRequest } from './raw-request.ts';
import { until } from './until.ts';

export const GIT_PASSWORD = 'the-password-for-git';
const WEBHOOK_TOKEN = 'the-token-for-webhooks';
const ENVIRONMENT = { PATH: process.env.PATH, GIT_CONFIG_NOSYSTEM: '1' };

/** Contents by path. */
export type RepositoryFiles = Readonly<Record<string, string | Buffer | { readonly link: string }>>;

export class GitRepository {
  readonly folder: string;
  readonly url: string;

  constructor(folder: string, url: string) {
    this.folder = folder;
    this.url = url;
    mkdirSync(folder);
    this.git(['init', '--initial-branch=main']);
    this.git(['config', 'uploadpack.allowFilter', 'true']);
  }

  git(words: readonly string[], input: string | Buffer = ''): string {
    const author = ['-c', 'user.name=Ada', '-c', 'user.email=ada@example.com'];
    const options = { cwd: this.folder, env: ENVIRONMENT, input };
    return execFileSync('git', [...author, ...words], options)
      .toString()
      .trim();
  }

  /** Replaces all files, and returns the id of the commit, which the servers show at once. */
  commit(subject: string, files: RepositoryFiles): string {
    this.git(['rm', '-rfq', '--ignore-unmatch', '.']);
    for (const [name, contents] of Object.entries(files)) {
      const path = join(this.folder, name);
      mkdirSync(dirname(path), { recursive: true });
      if (typeof contents === 'string' || Buffer.isBuffer(contents)) writeFileSync(path, contents);
      else symlinkSync(contents.link, path);
    }
    this.git(['add', '--all']);
    this.git(['commit', '--quiet', '--allow-empty', '--message', subject]);
    return this.git(['rev-parse', 'HEAD']);
  }
}

export class GitServer {
  readonly directory = mkdtempSync(join(tmpdir(), 'tendril-git-'));
  /** The paths of all HTTPS requests. */
  readonly requests: string[] = [];
  /** While this is set, it responds instead of Git. */
  fault: ((response: ServerResponse) => void) | null = null;
  readonly #address: string;
  readonly #server: Server;
  #sshd: ChildProcess | undefined;

  /** The certificate is valid for `address` and for `git.example`. */
  static async start(address = '127.0.0.1'): Promise<GitServer> {
    const server = new GitServer(address);
    await once(server.#server.listen(0, address), 'listening');
    return server;
  }

  private constructor(address: string) {
    this.#address = address;
    this.#run(
      `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=git -addext subjectAltName=IP:${address},DNS:git.example -keyout tls.key -out tls.pem`,
    );
    const tls = { key: this.#read('tls.key'), cert: this.#read('tls.pem') };
    this.#server = createServer(tls, (request, response) => void this.#serve(request, response));
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  createRepository(name: string): GitRepository {
    return new GitRepository(
      join(this.directory, name),
      `https://${this.#address}:${this.port}/${name}`,
    );
  }

  /** The manifests of a GitSource and its Secret, as YAML. The User has to exist. */
  sourceManifests(
    name: string,
    spec: { readonly repository: string; readonly user: string; readonly [field: string]: unknown },
    login: object = {},
  ): string {
    const secret = `git-${name}`;
    const data = {
      repository: spec.repository,
      password: GIT_PASSWORD,
      webhookToken: WEBHOOK_TOKEN,
      ...login,
    };
    const source = {
      ca: this.#read('tls.pem'),
      credentials: secret,
      webhookSecret: secret,
      ...spec,
    };
    return [
      { kind: 'Secret', metadata: { name: secret }, spec: { data } },
      { kind: 'GitSource', metadata: { name }, spec: source },
    ]
      .map((manifest) => JSON.stringify({ apiVersion: 'tendril/v1', ...manifest }))
      .join('\n---\n');
  }

  /** A repository's URL is `origin` followed by its folder. */
  async startSsh(): Promise<{ origin: string; knownHosts: string; sshKey: string }> {
    this.#run('for key in host user; do ssh-keygen -q -t ed25519 -N "" -f $key; done');
    mkdirSync('/run/sshd', { recursive: true });
    const port = await freePort();
    const options = [
      `ListenAddress=${this.#address}:${port}`,
      `HostKey=${this.directory}/host`,
      `AuthorizedKeysFile=${this.directory}/user.pub`,
      'AuthenticationMethods=publickey',
      'StrictModes=no',
      'PidFile=none',
    ].flatMap((option) => ['-o', option]);
    this.#sshd = spawn('/usr/sbin/sshd', ['-D', '-e', '-f', '/dev/null', ...options]);
    let log = '';
    this.#sshd.stderr?.on('data', (chunk) => {
      log += chunk;
    });
    await until(
      'sshd listens',
      () => log.includes('Server listening'),
      10_000,
      () => log,
    );
    const knownHosts = `[${this.#address}]:${port} ${this.#read('host.pub')}`;
    return {
      origin: `ssh://root@${this.#address}:${port}`,
      knownHosts,
      sshKey: this.#read('user'),
    };
  }

  close(): void {
    this.#sshd?.kill();
    this.#server.close().closeAllConnections();
    rmSync(this.directory, { recursive: true, force: true });
  }

  #run(script: string): void {
    execFileSync('sh', ['-ec', script], { cwd: this.directory, stdio: 'pipe' });
  }

  #read(name: string): string {
    return readFileSync(join(this.directory, name), 'utf8');
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const { headers, method, url = '' } = request;
    const [path = '', query] = url.split('?');
    this.requests.push(path);
    if (this.fault) return this.fault(response);
    if (headers.authorization !== `Basic ${btoa(`git:${GIT_PASSWORD}`)}`)
      return response.writeHead(401, { 'www-authenticate': 'Basic' }).end();
    const env = {
      ...ENVIRONMENT,
      GIT_PROJECT_ROOT: this.directory,
      GIT_HTTP_EXPORT_ALL: '1',
      GIT_PROTOCOL: String(headers['git-protocol']),
      REQUEST_METHOD: method,
      PATH_INFO: path,
      QUERY_STRING: query,
      CONTENT_TYPE: headers['content-type'],
      HTTP_CONTENT_ENCODING: headers['content-encoding'],
    };
    const backend = spawn('git', ['http-backend'], { env, stdio: ['pipe', 'pipe', 'ignore'] });
    request.pipe(backend.stdin).on('error', () => undefined);
    const output = await buffer(backend.stdout);
    const end = output.indexOf('\r\n\r\n');
    const lines = output.subarray(0, end).toString().split('\r\n');
    const { Status = '200', ...fields } = Object.fromEntries(lines.map((line) => line.split(': ')));
    return response.writeHead(Number.parseInt(Status, 10), fields).end(output.subarray(end + 4));
  }
}

/** Sends a large push event as GitHub does, and resolves to the status of the response. */
export async function sendPushEvent(
  { caPem, server }: Pick<OrchestratorTarget, 'caPem' | 'server'>,
  source: string,
  token = WEBHOOK_TOKEN,
): Promise<number> {
  const body = JSON.stringify({ ref: 'refs/heads/main', commits: Array(5_000).fill({ id: '0' }) });
  const signature = createHmac('sha256', token).update(body).digest('hex');
  const headers = { 'x-hub-signature-256': `sha256=${signature}` };
  const url = `${server}/v1/gitsources/${source}/webhook`;
  return (await rawRequest(url, { method: 'POST', caPem: caPem ?? '', headers, body })).status;
}

/** A `fault` that responds to a fetch with an empty pack and the URL of another (protocol 2). */
export function offerPackAt(url: URL): (response: ServerResponse) => Promise<void> {
  const id = 'a'.repeat(40);
  const header = 'PACK\0\0\0\x02\0\0\0\0';
  const pack = `\x01${header}${createHash('sha1').update(header).digest('binary')}`;
  const frame = (...lines: string[]) =>
    lines.map((line) => (line.length + 4).toString(16).padStart(4, '0') + line).join('');
  return async (response) => {
    const send = (type: string, body: string) => {
      response.setHeader('content-type', `application/x-git-upload-pack-${type}`);
      response.end(`${body}0000`, 'latin1');
    };
    const request = await text(response.req);
    if (request === '') send('advertisement', frame('version 2', 'ls-refs', 'fetch=shallow'));
    else if (request.includes('ls-refs'))
      send('result', frame(`${id} HEAD`, `${id} refs/heads/main`));
    else send('result', `${frame('packfile-uris', `${id} ${url}`)}0001${frame('packfile', pack)}`);
  };
}
