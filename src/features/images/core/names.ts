/** Image names in the short form that Docker prints, so that each image has one spelling. */
import {
  canonicalArchitecture,
  SMALLER_ARCHITECTURES,
} from '../../../core/capacity/architecture.ts';
import { parseImageReference } from '../../../core/model/spec/image-name.ts';

export const DOCKER_HUB = 'docker.io';

export interface RegistryLocation {
  /** Includes the port, if the name has one. */
  readonly host: string;
  readonly path: string;
  /** A tag or a digest. */
  readonly version: string;
}

export function locateImage(image: string): RegistryLocation {
  const { repository, version } = parseImageReference(image);
  const [first = '', ...rest] = repository.split('/');
  const hasHost = rest.length > 0 && (/[.:A-Z]/.test(first) || first === 'localhost');
  const host = hasHost && first !== 'index.docker.io' ? first : DOCKER_HUB;
  const path = hasHost ? rest.join('/') : repository;
  const isOfficial = host === DOCKER_HUB && !path.includes('/');
  return { host, path: isOfficial ? `library/${path}` : path, version };
}

/** Returns `postgres` for `docker.io/library/postgres:16`. */
export function repositoryOf(image: string): string {
  const { host, path } = locateImage(image);
  const short = path.replace(/^library\/(?=[^/]+$)/, '');
  return host === DOCKER_HUB && locateImage(short).host === host ? short : `${host}/${path}`;
}

/** Returns `postgres:latest` for `docker.io/library/postgres`. */
export function normaliseImage(image: string): string {
  const { digest, version } = parseImageReference(image);
  return `${repositoryOf(image)}${digest ? '@' : ':'}${version}`;
}

/** Returns the platform that a node with this architecture runs, if there is one. */
export function choosePlatform<Platform extends { readonly architecture: string }>(
  platforms: readonly Platform[],
  architecture: string,
): Platform | undefined {
  const find = (wanted?: string) => platforms.find((one) => one.architecture === wanted);
  const own = canonicalArchitecture(architecture);
  return find(own) ?? find(SMALLER_ARCHITECTURES[own]);
}

export function shortenDigest(digest: string): string {
  return hashOfDigest(digest).slice(0, 12);
}

export function hashOfDigest(digest: string): string {
  return digest.slice('sha256:'.length);
}
