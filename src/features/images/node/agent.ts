/** Images on a node. Everything but the hook and the index is loaded on first use. */
import { canonicalArchitecture } from '../../../core/capacity/architecture.ts';
import type { NodeFeature } from '../../../server/worker/node-feature.ts';
import { artifactsOnNode } from '../../artifacts/node/agent.ts';
import { FileImageIndex } from './file-index.ts';
import { createImageHook, imageIdOf } from './image-hook.ts';

export const imagesOnNode: NodeFeature = {
  create({ clock, features, request }, { machine }) {
    const { loader } = features.get(artifactsOnNode);
    const index = new FileImageIndex(machine.directory);
    loader.retain(() => index.used.map(({ contents }) => contents));
    const open = async () => {
      const { ParentImages } = await import('./parent-images.ts');
      return new ParentImages({ clock, index, request, files: await loader.opened() });
    };
    const hook = createImageHook(open, canonicalArchitecture(process.arch));
    return {
      createInstanceHooks({ assignments }) {
        index.retain(() => [...assignments()].flatMap(({ spec }) => imageIdOf(spec) ?? []));
        return [hook];
      },
    };
  },
};
