/**
 * Polls and fetches one repository over HTTPS or SSH.
 *
 *  - git/credentials-stay-private: Credentials go only to the repository that their secret names,
 *    and appear in no argument, message or file on a disk.
 */
import { randomUUID } from 'node:crypto';
import { type FileHandle, open, unlink } from 'node:fs/promises';
import { COMMIT_ID_PATTERN } from '../../../core/model/rollouts/commit.ts';
import { addressOf } from '../../../io/dial.ts';
import { findProxy, type HostAndPort, isHostListed } from '../../../io/proxy-settings.ts';
import { type GitSourceSpec, isHttps } from '../core/schema.ts';
import { runGit } from './run-git.ts';
import { SourceError } from './source-error.ts';

type Login = Readonly<Record<string, string | undefined>>;

export interface RemoteRef {
  /** The full name of the ref, or the hash of a commit. */
  readonly name: string;
  /** Differs from `commitId` for an annotated tag. */
  readonly objectId: string;
  readonly commitId: string;
}

const SSH_OPTIONS = [
  'BatchMode=yes',
  'StrictHostKeyChecking=yes',
  'GlobalKnownHostsFile=/dev/null',
  'UpdateHostKeys=no',
  'CheckHostIP=no',
  'IdentitiesOnly=yes',
  'IdentityAgent=none',
  'PreferredAuthentications=publickey',
  'ConnectTimeout=20',
  'ServerAliveInterval=10',
  'LogLevel=ERROR',
];

export class GitRemote {
  readonly #spec: GitSourceSpec;
  readonly #login: Login;

  /** `login` has the values of the secret in `spec.credentials`. */
  constructor(spec: GitSourceSpec, login: Login = {}) {
    this.#spec = spec;
    this.#login = login;
    const { credentials, repository } = spec;
    const server = serverOf(repository);
    if (!isHostListed(process.env.TENDRIL_GIT_HOSTS ?? '*', server))
      throw new SourceError(
        `port ${server.port} of ${server.host} is not in the leader's TENDRIL_GIT_HOSTS`,
      );
    if (credentials === undefined) return;
    if (login.repository?.trim() !== repository)
      throw new SourceError(
        `the secret ${credentials} is not for this repository; set its value "repository" to the same URL`,
      );
    const needed = isHttps(repository) ? 'password' : 'sshKey';
    if (!login[needed]?.trim()) throw new SourceError(`the secret ${credentials} has no ${needed}`);
  }

  /** Refuses an ambiguous name, because the branch or the tag may be unprotected. */
  async resolveRef(signal: AbortSignal): Promise<RemoteRef> {
    const { ref } = this.#spec;
    if (COMMIT_ID_PATTERN.test(ref)) return { name: ref, objectId: ref, commitId: ref };
    const isFull = ref === 'HEAD' || ref.startsWith('refs/');
    const names = isFull ? [ref] : [`refs/heads/${ref}`, `refs/tags/${ref}`];
    const patterns = names.flatMap((name) => [`${name}^{}`, name]);
    const words = ['ls-remote', ...(isFull ? [] : ['--heads', '--tags']), 'origin', ...patterns];
    const lines = (await this.#run(words, signal)).toString().split('\n');
    const idOf = (name: string) =>
      lines
        .find((line) => line.endsWith(`\t${name}`))
        ?.split('\t')[0]
        ?.match(COMMIT_ID_PATTERN)?.[0];
    const [found, other] = names.flatMap((name) => {
      const objectId = idOf(name);
      return objectId ? { name, objectId, commitId: idOf(`${name}^{}`) ?? objectId } : [];
    });
    if (other)
      throw new SourceError(
        `${ref} is both a branch and a tag; set spec.ref to ${names.join(' or ')}`,
      );
    if (found) return found;
    throw new SourceError(`the repository is empty, or has no branch or tag ${ref}`);
  }

  /** Creates a bare repository in `folder`, with the polled object even if the ref has moved. */
  async fetch(
    { objectId }: RemoteRef,
    folder: string,
    flags: readonly string[],
    signal: AbortSignal,
  ): Promise<void> {
    const environment = { GIT_DIR: folder };
    const format = `--object-format=${objectId.length === 40 ? 'sha1' : 'sha256'}`;
    await runGit(['init', '--quiet', '--bare', '--template=', format], { environment, signal });
    await this.#run(
      ['fetch', '--quiet', '--no-tags', ...flags, 'origin', objectId],
      signal,
      environment,
    );
  }

  async #run(words: readonly string[], signal: AbortSignal, more = {}): Promise<Buffer> {
    const files = new MemoryFiles();
    const { password = '', username = 'git' } = this.#login;
    const basic =
      password && Buffer.from(`${username.trim()}:${password.trim()}`).toString('base64');
    const { repository } = this.#spec;
    try {
      const environment = {
        ...more,
        ...(await (isHttps(repository) ? this.#prepareHttps(files) : this.#prepareSsh(files))),
        GIT_CONFIG_COUNT: '3',
        GIT_CONFIG_KEY_0: 'remote.origin.url',
        GIT_CONFIG_VALUE_0: repository,
        GIT_CONFIG_KEY_1: 'http.extraHeader',
        GIT_CONFIG_VALUE_1: basic && `Authorization: Basic ${basic}`,
        GIT_CONFIG_KEY_2: 'remote.origin.proxy',
        GIT_CONFIG_VALUE_2: proxyFor(repository),
      };
      return await runGit(words, { environment, signal });
    } catch (error) {
      if (!(error instanceof SourceError) || !password) throw error;
      throw new SourceError(
        error.message.replaceAll(basic, '***').replaceAll(password.trim(), '***'),
      );
    } finally {
      await files.close();
    }
  }

  async #prepareHttps(files: MemoryFiles): Promise<Record<string, string>> {
    const { ca } = this.#spec;
    return {
      GIT_ALLOW_PROTOCOL: 'https',
      ...(ca && { GIT_SSL_CAINFO: await files.add(ca) }),
    };
  }

  async #prepareSsh(files: MemoryFiles): Promise<Record<string, string>> {
    const options = [
      ...SSH_OPTIONS,
      `IdentityFile=${await files.add(this.#login.sshKey ?? '')}`,
      `UserKnownHostsFile=${await files.add(this.#spec.knownHosts ?? '')}`,
    ];
    return {
      GIT_ALLOW_PROTOCOL: 'ssh',
      GIT_SSH_COMMAND: ['ssh -F /dev/null', ...options].join(' -o '),
    };
  }
}

/** Empty for none. Decided here, because curl reads NO_PROXY by other rules than Tendril. */
function proxyFor(repository: string): string {
  const { HTTPS_PROXY: upper, https_proxy: lower = '' } = process.env;
  const hasProxy = isHttps(repository) && findProxy('https', serverOf(repository));
  return hasProxy ? (upper || lower).trim() : '';
}

function serverOf(repository: string): HostAndPort {
  const hasScheme = isHttps(repository) || repository.startsWith('ssh://');
  const url = hasScheme ? repository : `ssh://${repository.replace(':', '/')}`;
  if (!URL.canParse(url)) throw new SourceError('spec.repository is not a valid URL');
  return addressOf(new URL(url), isHttps(url) ? 443 : 22);
}

/** Files that are unlinked before they are written, so that not even a crash leaves one behind. */
class MemoryFiles {
  readonly #files: FileHandle[] = [];

  /** Resolves to a path that only processes of this user can open. */
  async add(text: string): Promise<string> {
    const path = `/dev/shm/tendril-${randomUUID()}`;
    const file = await open(path, 'wx', 0o600);
    this.#files.push(file);
    await unlink(path);
    await file.writeFile(`${text.trim()}\n`);
    return `/proc/${process.pid}/fd/${file.fd}`;
  }

  async close(): Promise<void> {
    await Promise.all(this.#files.map((file) => file.close()));
  }
}
