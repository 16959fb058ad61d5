/** Images on a node. Everything but the hook and the index is loaded on first use. */
import { canonicalArchitecture } from '../../../core/capacity/architecture.ts';
import type { UnpackedImages } from '../../../ports/local-image.ts';
import type { NodeFeature } from '../../../server/worker/node-feature.ts';
import { artifactsOnNode } from '../../artifacts/node/agent.ts';
import type { ImageId } from '../core/image-table.ts';
import { FileImageIndex } from './file-index.ts';
import { createImageHook, imageIdOf } from './image-hook.ts';
import type { ParentImages } from './parent-images.ts';

export const imagesOnNode: NodeFeature = {
  create({ clock, features, logger, request, role }, { machine }) {
    const { loader } = features.get(artifactsOnNode);
    const index = new FileImageIndex(machine.directory);
    loader.retain(() => index.used.map(({ contents }) => contents));
    let unpacked: UnpackedImages | undefined;
    let images: Promise<ParentImages> | undefined;
    const open = () => {
      images ??= import('./parent-images.ts').then(
        async ({ ParentImages }) =>
          new ParentImages({
            clock,
            index,
            removeSuperseded,
            request,
            files: await loader.opened(),
          }),
      );
      return images;
    };
    const removeSuperseded = async (): Promise<void> => {
      try {
        const needed: ImageId[] = index.used;
        if (role.type === 'replica') {
          const { findNeededImages } = await import('../core/image-uses.ts');
          needed.push(...findNeededImages(role.driver.core.state));
        }
        await unpacked?.removeExcept(await (await open()).filesOf(needed));
      } catch (error) {
        logger.warn({ problem: String(error) }, 'cannot remove the images of superseded releases');
      }
    };
    loader.onDiskFull(removeSuperseded);
    const hook = createImageHook(open, canonicalArchitecture(process.arch));
    return {
      agentCreated(_, given) {
        unpacked = given;
      },
      createInstanceHooks({ assignments }) {
        index.retain(() => [...assignments()].flatMap(({ spec }) => imageIdOf(spec) ?? []));
        return [hook];
      },
    };
  },
};
