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
