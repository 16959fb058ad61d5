/** Images on a node. Everything but the hook and the index is loaded on first use. */
import { DEFAULT_NAMESPACE } from '../../../core/base/namespaces.ts';
import { canonicalArchitecture } from '../../../core/capacity/architecture.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { InstanceHook } from '../../../drivers/agent/instance-hooks.ts';
import type { NodeFeature } from '../../../server/worker/node-feature.ts';
import { artifactsOnNode } from '../../artifacts/node/agent.ts';
import type { ImageId } from '../core/image-table.ts';
import { FileImageIndex } from './file-index.ts';
import type { ParentImages } from './parent-images.ts';

export const imagesOnNode: NodeFeature = {
  create({ clock, features, request }, { machine }) {
    const { loader } = features.get(artifactsOnNode);
    const index = new FileImageIndex(machine.directory);
    loader.retain(() => index.used.map(({ contents }) => contents));
    let images: Promise<ParentImages> | undefined;
    const open = async () => {
      const { ParentImages } = await import('./parent-images.ts');
      return new ParentImages({ clock, index, request, files: await loader.opened() });
    };
    const hook: InstanceHook = {
      download({ spec }, onProgress) {
        const id = imageIdOf(spec);
        if (!id || spec.runtime !== 'container') return undefined;
        const key = { ...id, architecture: canonicalArchitecture(process.arch) };
        images ??= open();
        return images.then(async (one) => ({
          image: await one.provide(key, spec.image, onProgress),
        }));
      },
    };
    return {
      createInstanceHooks({ assignments }) {
        index.retain(() => [...assignments()].flatMap(({ spec }) => imageIdOf(spec) ?? []));
        return [hook];
      },
    };
  },
};

function imageIdOf(spec: Partial<ServiceSpec>): ImageId | undefined {
  const digest = 'imageDigest' in spec ? spec.imageDigest : undefined;
  return digest ? { namespace: spec.namespace ?? DEFAULT_NAMESPACE, digest } : undefined;
}
