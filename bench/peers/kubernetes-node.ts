/**
 * containerd and a kubelet on a machine of `peers`. Both expect to own their host, so they get a
 * mount namespace with private system folders.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { writeBusyboxTar } from '../../test/rig/docker.ts';
import { IMAGE_NAME } from './engines.ts';

export const CNI_PLUGINS = '/usr/lib/cni';

/** A kubelet writes these settings, which would make the real host reboot after a kernel error. */
const HOST_SETTINGS = [
  'vm/overcommit_memory',
  'vm/panic_on_oom',
  'kernel/panic',
  'kernel/panic_on_oops',
  'kernel/keys/root_maxkeys',
  'kernel/keys/root_maxbytes',
];

/** The arguments are the node's name, which is also its folder, and its address. */
const START = `cd "$1"
for setting in ${HOST_SETTINGS.join(' ')}; do
  copy=$(basename $setting)
  cat /proc/sys/$setting >$copy
  mount --bind $copy /proc/sys/$setting
done
mount -t tmpfs tmpfs /run
mount --bind lib /var/lib
mount --bind log /var/log
containerd --config containerd.toml &
until ctr --namespace k8s.io images import ../image.tar; do sleep 1; done
exec kubelet --config kubelet.json --kubeconfig ../kubeconfig --hostname-override "$1" --node-ip "$2"`;

const CONTAINERD = `version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${IMAGE_NAME}"
restrict_oom_score_adj = true
cni = { bin_dir = "${CNI_PLUGINS}", conf_dir = "/var/lib/networks" }
`;

const KUBELET = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  // With one tree of control groups, each kubelet would kill the other's pods as orphans.
  cgroupsPerQOS: false,
  enforceNodeAllocatable: [],
  // Kubelet 1.34 crashes when it resizes a pod that has no control group.
  featureGates: { InPlacePodVerticalScaling: false },
  maxPods: 1_000,
  failSwapOn: false,
  // There is no registry to fetch a deleted image from, however full the host's disk is.
  imageGCHighThresholdPercent: 100,
  evictionHard: { 'memory.available': '100Mi' },
  resolvConf: '',
  volumePluginDir: '/var/lib/volume-plugins',
};

/** Pods never connect to each other, so both nodes can use the same subnet. */
const NETWORK = {
  cniVersion: '0.4.0',
  name: 'pods',
  type: 'bridge',
  isGateway: true,
  ipam: { type: 'host-local', subnet: '10.244.0.0/16' },
};

/** Returns the command that runs the node in `directory`. */
export async function prepareNode(
  directory: string,
  name: string,
  address: string,
): Promise<string[]> {
  const pathOf = (file: string) => join(directory, name, file);
  for (const folder of ['lib/networks', 'log']) await mkdir(pathOf(folder), { recursive: true });
  await writeFile(pathOf('containerd.toml'), CONTAINERD);
  await writeFile(pathOf('kubelet.json'), JSON.stringify(KUBELET));
  await writeFile(pathOf('lib/networks/pods.conf'), JSON.stringify(NETWORK));
  return ['sh', '-ec', START, 'sh', name, address];
}

/** In the format of `docker save`. Its default command makes it the pause image, too. */
export async function writeImageArchive(directory: string): Promise<void> {
  const layer = join(directory, 'layer.tar');
  await writeBusyboxTar(directory, layer);
  const digest = createHash('sha256')
    .update(await readFile(layer))
    .digest('hex');
  const files = {
    'manifest.json': [{ Config: 'config.json', RepoTags: [IMAGE_NAME], Layers: ['layer.tar'] }],
    'config.json': {
      architecture: process.arch === 'x64' ? 'amd64' : process.arch,
      os: 'linux',
      config: { Cmd: ['/bin/sleep', '1000000'] },
      rootfs: { type: 'layers', diff_ids: [`sha256:${digest}`] },
    },
  };
  for (const [name, content] of Object.entries(files))
    await writeFile(join(directory, name), JSON.stringify(content));
  execFileSync('tar', ['-cf', 'image.tar', 'layer.tar', ...Object.keys(files)], { cwd: directory });
}
