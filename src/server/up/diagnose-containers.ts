/** For `tendril doctor`: checks the container backend that the node has chosen, or would choose. */
import { join } from 'node:path';
import { diagnoseEngine } from '../../adapters/docker/engine/diagnose-engine.ts';
import { isEngineInstalled } from '../../adapters/docker/engine/engine-presence.ts';
import { FileStore } from '../../adapters/file-store/store.ts';
import { detectOci } from '../../adapters/oci/machine-support.ts';
import type { Shell } from '../../cli/shell.ts';
import { readProfile } from './profile.ts';

export const diagnoseContainers: Shell['containers'] = async (env, directory) => {
  const profile = await readProfile(new FileStore(join(directory, 'documents'))).catch(() => null);
  const backend =
    profile?.containers ?? (isEngineInstalled(env.DOCKER_HOST) ? 'engine' : 'builtin');
  if (backend === 'engine') return diagnoseEngine(env);
  const { available, detail } = detectOci();
  if (available) return { finding: `builtin: ${detail}` };
  const advice =
    'To run containers, install what is missing of crun or runc, nftables and dnsmasq-base, and restart tendril as root; see docs/how-to/containers.md.';
  return { finding: detail, advice };
};
