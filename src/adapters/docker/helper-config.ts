/** Helper containers make the engine copy, list or check files, and never run an image's code. */
import { randomUUID } from 'node:crypto';
import { NODE_LABEL } from './container-config.ts';

/** The body for POST /containers/create. Starting the container fails after its mounts are made. */
export function helperConfig(Image: string, hostConfig: object = {}): object {
  return {
    Image,
    User: '0',
    // An image could have a program at any known path, even at /dev/null if a volume covers /dev.
    Entrypoint: [`/${randomUUID()}`],
    Labels: { [NODE_LABEL]: '' }, // otherwise the container inherits this label from its image
    HostConfig: { ...hostConfig, CapDrop: ['ALL'], NetworkMode: 'none' },
  };
}
