/** What the kernel's rules need to know about images. */

import { DEFAULT_NAMESPACE, namespaceOf } from '../../../core/base/namespaces.ts';
import { NO_USE } from '../../../core/capacity/quota-use.ts';
import type { StateQueries } from '../../../core/orchestrator/state/queries.ts';
import { bytesOfPlatforms, ImageTable } from './image-table.ts';
import { imagesOf, programOfMember } from './image-uses.ts';
import { repositoryOf } from './names.ts';

export const imageQueries: StateQueries = {
  lacksImage(state, member) {
    const program = programOfMember(member);
    const images = program ? imagesOf(program, namespaceOf(member.name)) : [];
    return images.some((id) => !state.part(ImageTable).get(id));
  },
  hasPrivateImage: (state, spec, namespace) =>
    imagesOf(spec, namespace).some((id) => {
      const { login, pushedWith } = state.part(ImageTable).get(id) ?? {};
      return (login ?? pushedWith) !== undefined;
    }),
  pushedImages: (state) =>
    state
      .part(ImageTable)
      .all()
      .reverse()
      .filter(({ pushedWith }) => pushedWith)
      .map(({ digest, name, namespace, platforms, tags }) => ({
        name:
          (tags[0] ?? `${repositoryOf(name)}@${digest}`) +
          (namespace === DEFAULT_NAMESPACE ? '' : ` in namespace ${namespace}`),
        folders: platforms.flatMap(({ contents }) => contents ?? []),
      })),
  useIn: (state, namespace) => ({
    ...NO_USE,
    disk: bytesOfPlatforms(state.part(ImageTable).platformsIn(namespace)),
  }),
};
