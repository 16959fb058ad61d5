/** Images in `tendril get`, `describe` and `image list`. */
import type { KindListing } from '../../../cli/feature.ts';
import { readableBytes } from '../../../cli/output/amounts.ts';
import { formatFields, section } from '../../../cli/output/fields.ts';
import { printable } from '../../../cli/shell.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { DEFAULT_NAMESPACE } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { normaliseImage, shortenDigest } from '../core/names.ts';
import type { ImageView } from '../core/schema.ts';
import { ImageClient } from './image-client.ts';

function describePlaces({ places, usedBy }: ImageView): string {
  if (places.length === 0) return usedBy.length > 0 ? 'kept' : 'unused';
  const running = places.flatMap(({ name, state }) => (state === 'RUNNING' ? name : []));
  const pending = places.length - running.length;
  return [listNames(running), pending > 0 ? `${pending} pending` : ''].filter(Boolean).join('; ');
}

function describeName({ name, origin, tags }: ImageView): string {
  return tags.join(', ') || (origin === 'parent' ? name : `${name} (old)`);
}

export const listing: KindListing<ImageView> = {
  columns: [
    {
      head: 'NAMESPACE',
      isNeededBy: ({ namespace }) => namespace !== DEFAULT_NAMESPACE,
      value: ({ namespace }) => namespace,
    },
    { head: 'IMAGE', value: describeName },
    { head: 'DIGEST', value: ({ digest }) => shortenDigest(digest) },
    { head: 'SIZE', value: ({ stored: [first] }) => (first ? { bytes: first.bytes } : '') },
    { head: 'FROM', wide: true, value: ({ origin }) => origin },
    {
      head: 'ARCH',
      wide: true,
      value: ({ stored }) => stored.map((one) => one.architecture).join(),
    },
    { head: 'KEPT FOR', wide: true, value: ({ usedBy }) => usedBy.join(', ') },
    { head: 'WHERE', value: describePlaces },
  ],
  name: ({ digest }) => shortenDigest(digest),
  namespace: ({ namespace }) => namespace,
  all: ({ transport }) => new ImageClient(transport).list(),
  async one({ transport }, name) {
    const all = (await new ImageClient(transport).list()).filter(
      ({ namespace }) => namespace === transport.namespace,
    );
    const image =
      all.find(({ tags }) => tags.includes(normaliseImage(name))) ??
      all.find((one) => [one.name, one.digest, shortenDigest(one.digest)].includes(name));
    if (!image) throw new CodedError('not_found', `image ${name}`);
    return image;
  },
  describe(image) {
    const stored = image.stored.map((one) => `${one.architecture} (${readableBytes(one.bytes)})`);
    const places = image.places.map(
      ({ name, reason, state }) => `${`${name}  ${state}  ${reason}`.trim()}\n`,
    );
    const fields = formatFields([
      ['Image', describeName(image)],
      ['Digest', image.digest],
      ['From', image.isSigned ? `${image.origin}, signature verified` : image.origin],
      ['Stored', stored.join(', ') || 'not downloaded yet'],
      ['Kept for', image.usedBy.join(', ')],
    ]);
    return (
      fields + (places.length > 0 ? section('Sites and nodes', printable(places.join(''))) : '')
    );
  },
};
