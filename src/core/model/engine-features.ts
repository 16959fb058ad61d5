/**
 * Finds what a spec asks for that only a container engine can do (ADR 0037). The tables are
 * complete, so a new field does not compile until someone has decided whether it needs an engine.
 */
import type { NetworkSpec } from './spec/container-networks.ts';
import { normaliseSecurityOption } from './spec/engine-options.ts';
import type { ServiceSpec } from './spec/service.ts';

/** Each field works with any backend, or has a function that names what needs an engine. */
type FeatureTable<Fields> = Readonly<
  Record<keyof Fields, 'portable' | ((fields: Fields) => string | readonly string[])>
>;

const PORTABLE_SECURITY_OPTIONS = [
  'apparmor=unconfined',
  'label=disable',
  'no-new-privileges',
  'no-new-privileges=false',
  'seccomp=unconfined',
  'systempaths=unconfined',
];

const NETWORK_FEATURES: FeatureTable<NetworkSpec> = {
  driver: ({ driver = 'bridge' }) => (driver === 'bridge' ? [] : `the network driver ${driver}`),
  driverOptions: ({ driverOptions = {} }) =>
    Object.keys(driverOptions).length > 0 ? 'network driver options' : [],
  enableIpv6: ({ enableIpv6 }) => (enableIpv6 ? 'an IPv6 network' : []),
  external: ({ external }) => (external ? 'an external network' : []),
  subnets: ({ enableIpv6, subnets = [] }) =>
    subnets.length > 1 && !enableIpv6 ? 'a network with several subnets' : [],
  aliases: 'portable',
  internal: 'portable',
  ipv4Address: 'portable',
  ipv6Address: 'portable', // requires `enableIpv6` or `external`
  name: 'portable',
  priority: 'portable',
};

/** `env` and `files` must stay portable, because `patchedSpecsOf` omits those of sites. */
const SPEC_FEATURES: FeatureTable<Extract<ServiceSpec, { runtime: 'container' }>> &
  Record<'env' | 'files', 'portable'> = {
  imageDigest: ({ imageDigest }) => (imageDigest ? [] : 'an image that the node pulls itself'),
  engineRuntime: ({ engineRuntime }) => (engineRuntime ? `engineRuntime ${engineRuntime}` : []),
  mounts: ({ mounts }) =>
    mounts.some(({ source }) => /\/(?:docker|podman)\.sock$/.test(source))
      ? "the engine's socket"
      : [],
  networks: ({ networks = [] }) => networks.flatMap((one) => featuresIn(NETWORK_FEATURES, one)),
  ports: ({ ports }) =>
    ports.some(({ hostAddress }) => hostAddress?.includes(':')) ? 'a port on an IPv6 address' : [],
  securityOptions: ({ securityOptions = [] }) =>
    securityOptions
      .map(normaliseSecurityOption)
      .filter((option) => !PORTABLE_SECURITY_OPTIONS.includes(option))
      .map((option) => `the security option ${option.split('=', 1)[0]}`),
  // Only a program with the engine's socket can read labels.
  containerLabels: 'portable',

  allowPrivilegeEscalation: 'portable',
  allowRawSockets: 'portable',
  application: 'portable',
  artifacts: 'portable',
  autoscale: 'portable',
  backup: 'portable',
  rollout: 'portable',
  blobs: 'portable',
  capabilities: 'portable',
  cgroupns: 'portable',
  command: 'portable',
  configs: 'portable',
  confined: 'portable',
  dependsOn: 'portable',
  deviceCgroupRules: 'portable',
  devices: 'portable',
  directPull: 'portable',
  disconnect: 'portable',
  dns: 'portable',
  dnsOptions: 'portable',
  dnsSearch: 'portable',
  domainname: 'portable',
  entrypoint: 'portable',
  env: 'portable',
  extraHosts: 'portable',
  files: 'portable',
  groupAdd: 'portable',
  health: 'portable',
  hostNetwork: 'portable',
  hostname: 'portable',
  image: 'portable',
  imageLogin: 'portable',
  imagePullPolicy: 'portable',
  init: 'portable',
  ipc: 'portable',
  macAddress: 'portable',
  namespace: 'portable',
  networkOf: 'portable',
  noNetwork: 'portable',
  objects: 'portable',
  oomScoreAdjust: 'portable',
  pid: 'portable',
  placement: 'portable',
  plainEnvironment: 'portable',
  priority: 'portable',
  privileged: 'portable',
  publish: 'portable',
  readOnlyRoot: 'portable',
  replicas: 'portable',
  resources: 'portable',
  restart: 'portable',
  runtime: 'portable',
  sealed: 'portable',
  secrets: 'portable',
  selfOrganising: 'portable',
  sharedWith: 'portable',
  shmSize: 'portable',
  sitePatches: 'portable',
  siteTable: 'portable',
  isConfidential: 'portable',
  stdinOpen: 'portable',
  stopGrace: 'portable',
  stopSignal: 'portable',
  sysctls: 'portable',
  tmpfs: 'portable',
  tty: 'portable',
  ulimits: 'portable',
  update: 'portable',
  user: 'portable',
  usernsMode: 'portable',
  uses: 'portable',
  uts: 'portable',
  variant: 'portable',
  volumes: 'portable',
  workingDir: 'portable',
};

/** Returns phrases such as `an external network`. Empty if the spec runs without an engine. */
export function engineFeaturesOf(spec: ServiceSpec): string[] {
  return spec.runtime === 'container' ? [...new Set(featuresIn(SPEC_FEATURES, spec))] : [];
}

function featuresIn<Fields>(table: FeatureTable<Fields>, fields: Fields): string[] {
  const rules = Object.values<FeatureTable<Fields>[keyof Fields]>(table);
  return rules.flatMap((rule) => (typeof rule === 'function' ? rule(fields) : []));
}
