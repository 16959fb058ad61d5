/** The names under which an engine stores the images that the orchestrator has delivered. */

const REPOSITORY = 'tendril-delivered';

/** `id` is the hash of the image's configuration. No registry can have the default host. */
export function deliveredNameOf(id: string, registry = 'tendril.invalid'): string {
  return `${registry}/${REPOSITORY}:${id.replace('sha256:', '')}`;
}

export function isDeliveredName(name: string): boolean {
  return name.split(/[/:@]/).includes(REPOSITORY);
}
