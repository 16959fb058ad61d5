/** Downloads the pinned image of an instance before the instance is staged or started. */
import { DEFAULT_NAMESPACE } from '../../../core/base/namespaces.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { InstanceHook } from '../../../drivers/agent/instance-hooks.ts';
import type { ImageId } from '../core/image-table.ts';
import type { ParentImages } from './parent-images.ts';

export function createImageHook(
  open: () => Promise<ParentImages>,
  architecture: string,
): InstanceHook {
  let images: Promise<ParentImages> | undefined;
  return {
    download({ spec }, onProgress) {
      const id = imageIdOf(spec);
      if (!id || spec.runtime !== 'container') return undefined;
      images ??= open();
      return images.then(async (one) => ({
        image: await one.provide({ ...id, architecture }, spec.image, onProgress),
      }));
    },
  };
}

export function imageIdOf(spec: Partial<ServiceSpec>): ImageId | undefined {
  const digest = 'imageDigest' in spec ? spec.imageDigest : undefined;
  return digest ? { namespace: spec.namespace ?? DEFAULT_NAMESPACE, digest } : undefined;
}
