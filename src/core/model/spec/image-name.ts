/**
 * The grammar of image references, as registries define it: `[HOST[:PORT]/]PATH[:TAG][@DIGEST]`.
 * An image name becomes part of URLs on the engine's socket, so nothing else is accepted.
 */

const HOST = /^(?:[A-Za-z0-9][A-Za-z0-9.-]*|\[[0-9A-Fa-f:]+\])(?::\d{1,5})?$/;
const PATH_PART = /^[a-z0-9]+(?:(?:\.|__?|-+)[a-z0-9]+)*$/;
const TAG = /^\w[\w.-]{0,127}$/;
const DIGEST = /^[a-z0-9]+:[0-9a-f]{32,128}$/;

/**
 * Image name prefixes that are rejected, because Podman would read a name such as `dir:etc` or
 * `oci-archive:a.tar` from the node's disk instead of a registry.
 */
const LOCAL_TRANSPORTS = [
  ...['containers-storage', 'dir', 'docker-archive', 'docker-daemon'],
  ...['oci', 'oci-archive', 'ostree', 'sif', 'tarball'],
];

export const IMAGE_NAME_HINT =
  'an image such as nginx, nginx:1.27 or registry.example:5000/shop/till:2, with its path in lower case';

export function isImageName(image: string): boolean {
  if (LOCAL_TRANSPORTS.some((transport) => image.startsWith(`${transport}:`))) return false;
  const [named = '', ...digests] = image.split('@');
  const folders = named.split('/');
  const [name = '', ...tags] = (folders.pop() ?? '').split(':');
  if (HOST.test(folders[0] ?? '')) folders.shift();
  return (
    [...folders, name].every((part) => PATH_PART.test(part)) &&
    isOptional(tags, TAG) &&
    isOptional(digests, DIGEST)
  );
}

function isOptional(found: readonly string[], pattern: RegExp): boolean {
  return found.length <= 1 && found.every((text) => pattern.test(text));
}

/** The parts of an image's name, in the form of POST /images/create. */
export interface ImageReference {
  readonly repository: string;
  /** A tag or a digest, never empty: without it the engine would fetch all tags. */
  readonly version: string;
  /** `sha256:...`; null if the reference has only a tag. */
  readonly digest: string | null;
}

/**
 * Splits `registry:5000/group/name:tag@sha256:...`. A port is not a tag. A digest takes precedence
 * over a tag.
 */
export function parseImageReference(image: string): ImageReference {
  const at = image.indexOf('@');
  const named = at < 0 ? image : image.slice(0, at);
  const colon = named.indexOf(':', named.lastIndexOf('/') + 1);
  const repository = colon < 0 ? named : named.slice(0, colon);
  if (at >= 0) {
    const digest = image.slice(at + 1);
    return { repository, version: digest, digest };
  }
  return { repository, version: colon < 0 ? 'latest' : named.slice(colon + 1), digest: null };
}
