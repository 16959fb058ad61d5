/**
 * Gets short-lived logins from Docker's credential helpers, which are programs on this machine
 * (https://github.com/docker/docker-credential-helpers).
 *
 *  - images/helper-needs-grant: Only the environment of `tendril up` names a credential helper. It
 *    serves only the namespaces and the repositories that it is listed for.
 */
import { execFile } from 'node:child_process';
import { homedir } from 'node:os';
import * as z from 'zod/mini';
import { DEFAULT_NAMESPACE, NAMESPACE_SOURCE } from '../../../core/base/namespaces.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { imageLimits } from '../core/limits.ts';
import { DOCKER_HUB, locateImage } from '../core/names.ts';
import type { LoginSource, RegistryLogin } from './registry-client.ts';

/** `REGISTRY[/PATH]=HELPER[:NAMESPACE]` */
const ENTRY = new RegExp(`^([\\w.:/[\\]-]+?)/?=(\\w[\\w.-]*)(?::(\\*|${NAMESPACE_SOURCE}))?$`);
/** The key under which `docker login` stores the login for Docker Hub. */
const DOCKER_HUB_SERVER = 'https://index.docker.io/v1/';
const NOT_FOUND = 'credentials not found in native keychain';

const responseSchema = z.object({ Username: z.string(), Secret: z.string() });

interface HelperGrant {
  /** Ends with a slash, so that `shop` does not cover `shopping`. */
  readonly prefix: string;
  readonly program: string;
  readonly namespace: string;
}

export class CredentialPrograms {
  /** The entries that grant nothing, because they are malformed. */
  readonly invalid: string[] = [];
  readonly #env: NodeJS.ProcessEnv;
  /** The longest prefix first. */
  readonly #grants: HelperGrant[] = [];
  /** Concurrent lookups share a process. Nothing is cached, because a login has no expiry date. */
  readonly #running = new Map<string, Promise<RegistryLogin | null>>();

  constructor(env: NodeJS.ProcessEnv) {
    this.#env = env;
    for (const entry of env.TENDRIL_REGISTRY_HELPERS?.match(/[^\s,]+/g) ?? []) {
      const [, scope, helper, namespace = DEFAULT_NAMESPACE] = ENTRY.exec(entry) ?? [];
      const program = `docker-credential-${helper}`;
      if (scope === undefined) this.invalid.push(entry);
      else this.#grants.push({ prefix: `${scope}/`, program, namespace });
    }
    this.#grants.sort((a, b) => b.prefix.length - a.prefix.length);
  }

  /** Returns null unless the operator has granted the namespace a helper for this image. */
  find(namespace: string, image: string): LoginSource | null {
    const { host, path } = locateImage(image);
    const grant = this.#grants.find(
      (one) =>
        ['*', namespace].includes(one.namespace) && `${host}/${path}/`.startsWith(one.prefix),
    );
    if (!grant) return null;
    const server = host === DOCKER_HUB ? DOCKER_HUB_SERVER : host;
    return {
      account: grant.program,
      advice: `check the login that ${grant.program} provides on the orchestrator`,
      read: () => this.#share(grant.program, server),
    };
  }

  #share(program: string, server: string): Promise<RegistryLogin | null> {
    const key = `${program} ${server}`;
    const login =
      this.#running.get(key) ?? this.#run(program, server).finally(() => this.#running.delete(key));
    this.#running.set(key, login);
    return login;
  }

  /** An error never quotes the output, which may contain credentials that the team must not see. */
  #run(program: string, server: string): Promise<RegistryLogin | null> {
    const options = {
      env: { HOME: homedir(), ...this.#env }, // systemd sets no HOME for a system service
      timeout: imageLimits.credentialHelperMs,
      maxBuffer: imageLimits.credentialHelperBytes,
      killSignal: 'SIGKILL',
    } as const;
    return new Promise((resolve, reject) => {
      const child = execFile(program, ['get'], options, (error, output) => {
        const { data } = responseSchema.safeParse(parseJson(output));
        if (!error && data) return resolve({ username: data.Username, password: data.Secret });
        // As in Docker, the image may be public.
        if (output.trim() === NOT_FOUND) return resolve(null);
        const advice = `to see why, run this on the orchestrator: echo ${server} | ${program} get`;
        reject(new CodedError('image_unavailable', `${program} ${explain(error)}; ${advice}`));
      });
      child.stdin?.on('error', () => undefined).end(server);
    });
  }
}

function explain(error: { readonly code?: unknown; readonly killed?: boolean } | null): string {
  if (!error) return 'printed no login';
  if (error.code === 'ENOENT') return 'is not in the PATH of tendril up';
  if (typeof error.code === 'number') return `exited with code ${error.code}`;
  return error.killed ? 'did not finish in time' : `failed (${error.code ?? 'killed'})`;
}
