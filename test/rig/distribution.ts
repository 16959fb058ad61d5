/** Debian's `docker-registry` on loopback, with images that `skopeo` pushes. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { createHash, createPrivateKey, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { SignJWT } from 'jose';
import { canonicalArchitecture } from '../../src/core/capacity/architecture.ts';
import { freePort } from './free-port.ts';
import { killed } from './killed.ts';
import { until } from './until.ts';

const run = promisify(execFile);

export const REGISTRY_LOGIN = { username: 'ada', password: 'tiger-on-the-roof' };
const CREDENTIALS = `${REGISTRY_LOGIN.username}:${REGISTRY_LOGIN.password}`;

export interface TestImage {
  /** The paths of uncompressed tars. */
  readonly layers: readonly string[];
  /** Default: the architecture of this machine, without an index. */
  readonly architectures?: readonly string[];
  /** Replaces fields of the image's configuration, such as `config` or `rootfs`. */
  readonly fields?: object;
}

export class Distribution {
  readonly port: number;
  readonly directory: string;
  #process: ChildProcess | undefined;
  #tokens: Server | undefined;

  private constructor(port: number, directory: string) {
    this.port = port;
    this.directory = directory;
  }

  static async start(authentication?: 'basic' | 'token'): Promise<Distribution> {
    const directory = await mkdtemp(join(tmpdir(), 'tendril-distribution-'));
    const registry = new Distribution(await freePort(), directory);
    const config = {
      version: '0.1',
      storage: { filesystem: { rootdirectory: directory } },
      http: { addr: registry.host },
      ...(authentication === 'basic' && { auth: await registry.#preparePasswords() }),
      ...(authentication === 'token' && { auth: await registry.#serveTokens() }),
    };
    await writeFile(join(directory, 'config.yml'), JSON.stringify(config));
    registry.#process = spawn('docker-registry', ['serve', 'config.yml'], {
      cwd: directory,
      stdio: 'ignore',
    });
    await until(
      'the registry listens',
      () => fetch(`http://${registry.host}/v2/`).catch(() => null),
      30_000,
    );
    return registry;
  }

  get host(): string {
    return `127.0.0.1:${this.port}`;
  }

  /** `name` is a repository and a tag. Resolves to the digest. */
  async push(name: string, image: TestImage): Promise<string> {
    const layout = await mkdtemp(join(this.directory, 'layout-'));
    await writeOciLayout(layout, image);
    const file = join(layout, 'digest');
    const flags = [
      '--all',
      '--dest-tls-verify=false',
      `--dest-creds=${CREDENTIALS}`,
      `--digestfile=${file}`,
    ];
    await run('skopeo', ['copy', ...flags, `oci:${layout}`, `docker://${this.host}/${name}`]);
    return readFile(file, 'utf8');
  }

  /** The file in which the registry keeps a blob or a manifest. */
  pathOf(digest: string): string {
    const hash = digest.slice('sha256:'.length);
    return join(this.directory, 'docker/registry/v2/blobs/sha256', hash.slice(0, 2), hash, 'data');
  }

  async stop(): Promise<void> {
    if (this.#process) await killed(this.#process);
    this.#tokens?.close().closeAllConnections();
    await rm(this.directory, { recursive: true, force: true });
  }

  async #preparePasswords() {
    const path = join(this.directory, 'passwords');
    await run('htpasswd', ['-Bbc', path, REGISTRY_LOGIN.username, REGISTRY_LOGIN.password]);
    return { htpasswd: { realm: 'test', path } };
  }

  /** The registry verifies tokens, but leaves issuing them to another server. */
  async #serveTokens() {
    const [keyPath, bundle] = [join(this.directory, 'key.pem'), join(this.directory, 'cert.pem')];
    const words = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=tokens';
    await run('openssl', [...words.split(' '), '-keyout', keyPath, '-out', bundle]);
    const key = createPrivateKey(await readFile(keyPath));
    const x5c = [new X509Certificate(await readFile(bundle)).raw.toString('base64')];
    const port = await freePort();
    this.#tokens = createServer(async ({ headers, url }, response) => {
      const query = new URL(`http://tokens${url}`).searchParams;
      const scopes =
        headers.authorization === `Basic ${btoa(CREDENTIALS)}` ? query.getAll('scope') : [];
      const access = scopes
        .map((one) => one.split(':'))
        .map(([type, name, actions]) => ({ type, name, actions: actions?.split(',') }));
      const claims = new SignJWT({ access, iss: 'tokens', aud: query.get('service') ?? '' });
      const token = await claims
        .setProtectedHeader({ alg: 'ES256', x5c })
        .setExpirationTime('5m')
        .sign(key);
      response.end(JSON.stringify({ token }));
    }).listen(port, '127.0.0.1');
    await once(this.#tokens, 'listening');
    return {
      token: {
        realm: `http://127.0.0.1:${port}/`,
        service: 'test',
        issuer: 'tokens',
        rootcertbundle: bundle,
      },
    };
  }
}

/** A tar of the folder is an archive for `tendril image push`. */
export async function writeOciLayout(
  folder: string,
  { architectures, fields, layers: paths }: TestImage,
): Promise<void> {
  await mkdir(join(folder, 'blobs/sha256'), { recursive: true });
  const add = async (type: string, content: object) => {
    const mediaType = `application/vnd.oci.image.${type}`;
    const bytes = Buffer.isBuffer(content) ? content : Buffer.from(JSON.stringify(content));
    const hash = createHash('sha256').update(bytes).digest('hex');
    await writeFile(join(folder, 'blobs/sha256', hash), bytes);
    return { mediaType, digest: `sha256:${hash}`, size: bytes.length };
  };
  const layers = await Promise.all(
    paths.map(async (path) => add('layer.v1.tar', await readFile(path))),
  );
  const rootfs = { type: 'layers', diff_ids: layers.map(({ digest }) => digest) };
  const manifests = [];
  for (const architecture of architectures ?? [canonicalArchitecture(process.arch)]) {
    const platform = { architecture, os: 'linux' };
    const config = await add('config.v1+json', { ...platform, config: {}, rootfs, ...fields });
    manifests.push({
      ...(await add('manifest.v1+json', { schemaVersion: 2, config, layers })),
      platform,
    });
  }
  const top = architectures
    ? [await add('index.v1+json', { schemaVersion: 2, manifests })]
    : manifests;
  await writeFile(join(folder, 'index.json'), JSON.stringify({ schemaVersion: 2, manifests: top }));
  await writeFile(join(folder, 'oci-layout'), '{"imageLayoutVersion":"1.0.0"}');
}
