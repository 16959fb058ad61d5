/**
 * Decides which local data may leave this machine (ADR 0020). A manifest or a folder may come from
 * someone else, who then chooses what the command line reads.
 *
 *  - upload/disclose-outside-files: A file from outside a project is sent only if the user has
 *    named it, or is shown its path.
 *  - upload/no-escaping-links: Nothing outside a project or a folder is sent through a link in it.
 *  - upload/no-credentials: The user's own tokens and config file are never sent as data.
 */
import { readlink, realpath, stat } from 'node:fs/promises';
import { isAbsolute, relative, resolve, sep } from 'node:path';
import { CodedError } from '../core/model/errors.ts';
import { configPath, loadConfig } from './context/config-file.ts';
import { HintedError } from './hinted-error.ts';
import { printable, type Shell } from './shell.ts';

export type UploadShell = Pick<Shell, 'cwd' | 'env' | 'home' | 'stderr'>;

export interface UploadOptions {
  readonly token?: string | undefined;
  /**
   * The folder of a Git source, which no link leaves. Paths outside it are refused, because no user
   * would see a note.
   */
  readonly confinedTo?: string;
}

/**
 * Shorter secrets are ignored, because they are not real credentials and could match ordinary data.
 */
const SECRET_LENGTH_MIN = 16;

export class UploadGuard {
  readonly #shell: UploadShell;
  readonly #secrets: readonly string[];
  /** The device and inode of each config file, which also identify a hard link to it. */
  readonly #configFiles: readonly (string | null)[];
  readonly #confinedTo: string | undefined;
  readonly #notes = new Set<string>();

  private constructor(
    shell: UploadShell,
    secrets: readonly string[],
    configFiles: readonly (string | null)[],
    confinedTo: string | undefined,
  ) {
    this.#confinedTo = confinedTo;
    this.#shell = shell;
    this.#secrets = secrets;
    this.#configFiles = configFiles;
  }

  /** `flags` are the global options of the command. */
  static async open(shell: UploadShell, flags: UploadOptions = {}): Promise<UploadGuard> {
    // The default file has tokens too, even while TENDRIL_CONFIG names another one.
    const places = [shell, { ...shell, env: { ...shell.env, TENDRIL_CONFIG: undefined } }];
    const tokens = [flags.token, shell.env.TENDRIL_TOKEN];
    for (const place of places) {
      // Ignore a broken config file: a command that needs it reports the problem when it connects.
      const { contexts } = await loadConfig(place).catch(() => ({ contexts: [] }));
      for (const { login, token } of contexts) tokens.push(token, login?.refreshToken);
    }
    // The last part of a token is its secret or its signature.
    const secrets = tokens
      .map((token = '') => token.trim().split('.').at(-1) ?? '')
      .filter(({ length }) => length >= SECRET_LENGTH_MIN);
    const configFiles = await Promise.all(places.map((place) => identityOf(configPath(place))));
    return new UploadGuard(shell, [...new Set(secrets)], configFiles, flags.confinedTo);
  }

  /** Whether the files are those of a Git source, and not a user's own. */
  get isConfined(): boolean {
    return this.#confinedTo !== undefined;
  }

  /** Resolves a path, and throws if it is outside `confinedTo`, whether or not it exists. */
  confine(folder: string, written: string): string {
    const path = resolve(folder, written);
    if (this.#confinedTo === undefined || isWithin(this.#confinedTo, path)) return path;
    throw new CodedError('invalid_manifest', `${written} is outside the application's folder`);
  }

  /**
   * Allows the upload of a path that the user gave on the command line, and returns its absolute
   * form. If it is a link, shows the user its target.
   */
  async admitArgument(written: string, cwd = this.#shell.cwd): Promise<string> {
    const path = this.confine(cwd, written);
    await this.refuseConfigFile(path);
    if (this.#confinedTo !== undefined) return this.admitFrom(this.#confinedTo, path);
    const real = await realpath(path).catch(() => path);
    if (real !== path && real !== resolve(await realpath(cwd), written))
      this.note(`${written} leads through a link to ${real}`);
    return path;
  }

  /**
   * Allows the upload of a path that a file in `folder` refers to, or of an entry of `folder`, and
   * returns its absolute form. Throws if a link leads outside the folder, and shows the user any
   * path that explicitly points outside.
   */
  async admitFrom(folder: string, written: string): Promise<string> {
    const path = this.confine(folder, written);
    await this.refuseConfigFile(path);
    const real = await realpath(path).catch(() => null);
    if (real === null || isWithin(await realpath(folder), real)) return path;
    if (isWithin(folder, path))
      throw new HintedError(
        'invalid_request',
        `${path} leads through a link to ${real}, which is outside ${folder}`,
        [],
        'If you want to send that file, replace the link with a copy.',
      );
    this.note(`reading ${real}, which is outside ${folder}`);
    return path;
  }

  /**
   * Allows a link in `project` to be sent as a link. Throws if it leads to something outside, which
   * the user would expect to arrive.
   */
  async admitLink(project: string, path: string): Promise<void> {
    if (this.#confinedTo !== undefined && isAbsolute(await readlink(path)))
      throw new CodedError(
        'invalid_manifest',
        `the link ${path} leads outside the application's folder`,
      );
    await this.admitFrom(project, path);
  }

  async refuseConfigFile(path: string): Promise<void> {
    const identity = await identityOf(path);
    if (identity !== null && this.#configFiles.includes(identity))
      throw refusal(`${path} is your tendril config file, which contains your tokens`);
  }

  /**
   * Throws if `data` contains one of the user's tokens. `what` names the source of the data, for
   * the error.
   */
  refuseTokens(what: string, data: string | Buffer): void {
    if (this.#secrets.some((secret) => data.includes(secret)))
      throw refusal(`${what} contains your own token`);
  }

  /**
   * Passes on the chunks of a file, but throws instead of yielding a chunk that completes a token.
   */
  async *withoutTokens(path: string, chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    const overlap = Math.max(1, ...this.#secrets.map(({ length }) => length));
    let tail = Buffer.alloc(0);
    for await (const chunk of chunks) {
      const window = Buffer.concat([tail, chunk]);
      this.refuseTokens(path, window);
      tail = window.subarray(-overlap);
      yield chunk;
    }
  }

  note(text: string): void {
    if (!this.#notes.has(text)) this.#shell.stderr.write(`note: ${printable(text)}\n`);
    this.#notes.add(text);
  }
}

export function isWithin(folder: string, path: string): boolean {
  const way = relative(folder, path);
  return !isAbsolute(way) && way.split(sep)[0] !== '..';
}

/** Identifies a file by its device and inode. Returns null if the file does not exist. */
async function identityOf(path: string): Promise<string | null> {
  const found = await stat(path, { bigint: true }).catch(() => null);
  return found && `${found.dev}:${found.ino}`;
}

function refusal(what: string): CodedError {
  const hint =
    'Other users could read it, so tendril never sends it. If a service needs a token, create one for it: tendril user create NAME.';
  return new HintedError('invalid_request', what, [], hint);
}
