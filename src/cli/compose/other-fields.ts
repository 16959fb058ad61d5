/**
 * The fields of the Compose Specification that Tendril does not support. A field is refused if the
 * program would behave differently from what its author expects, and otherwise only causes a note.
 */
import type { Place } from './place.ts';

export interface OtherFields {
  /** Why Tendril refuses the field, and what to do instead. */
  readonly refused: Readonly<Record<string, string>>;
  /** Why the field has no effect. */
  readonly noted: Readonly<Record<string, string>>;
}

const RESOLVE = 'apply the output of `docker compose config` instead, which resolves it';
const NO_SHARING = 'containers share nothing but volumes';
const NO_RIGHTS = 'use cap_add and devices to give a container more privileges';
const NO_CONFINEMENT = "use cap_drop and user to reduce a container's privileges";
const NOT_RESERVED = "cannot be reserved: list the paths under the service's devices";
const NO_KERNEL_SETTINGS = 'containers use the default kernel settings';
const OWN_DNS = "containers use their node's DNS servers";
const OWN_NETWORK = 'each container has its own network';
const LIMITS = 'use deploy.resources.limits';
const ONLY_VOLUMES = 'use a volume';
const ONLY_FOLDERS = 'a volume is a folder on its node';
const OWN_NAME = 'has no effect: the key in the file is used as the name';
const NO_HOOKS = 'make it part of the command';

export const FILE_FIELDS: OtherFields = {
  refused: { include: RESOLVE, models: 'Tendril runs only containers' },
  noted: {
    version: 'has no effect, as in Docker Compose',
  },
};

export const SERVICE_FIELDS: OtherFields = {
  refused: {
    extends: RESOLVE,
    profiles: 'profiles are not supported: move the service to its own file, or remove profiles',
    privileged: NO_RIGHTS,
    device_cgroup_rules: NO_RIGHTS,
    gpus: 'use resources.devices in a Tendril manifest (docs/how-to/devices.md)',
    group_add: NO_RIGHTS,
    use_api_socket: NO_RIGHTS,
    read_only: NO_CONFINEMENT,
    security_opt: NO_CONFINEMENT,
    userns_mode: NO_CONFINEMENT,
    isolation: NO_CONFINEMENT,
    runtime: NO_CONFINEMENT,
    credential_spec: NO_CONFINEMENT,
    sysctls: NO_KERNEL_SETTINGS,
    ulimits: NO_KERNEL_SETTINGS,
    shm_size: NO_KERNEL_SETTINGS,
    cgroup: NO_KERNEL_SETTINGS,
    cgroup_parent: NO_KERNEL_SETTINGS,
    mac_address: OWN_NETWORK,
    hostname: 'the host name of a container is its id',
    domainname: 'the host name of a container is its id',
    dns: OWN_DNS,
    dns_opt: OWN_DNS,
    dns_search: OWN_DNS,
    extra_hosts: 'containers can resolve only service names',
    external_links: 'containers can resolve only the names of services in the same file',
    ipc: NO_SHARING,
    pid: NO_SHARING,
    uts: NO_SHARING,
    volumes_from: NO_SHARING,
    storage_opt: ONLY_VOLUMES,
    blkio_config: LIMITS,
    cpu_count: LIMITS,
    cpu_percent: LIMITS,
    cpu_period: LIMITS,
    cpu_quota: LIMITS,
    cpu_rt_period: LIMITS,
    cpu_rt_runtime: LIMITS,
    cpuset: LIMITS,
    init: 'the program runs as PID 1 in its container: start it through an init program',
    stop_signal: "programs are stopped with their image's STOPSIGNAL, or SIGTERM by default",
    post_start: NO_HOOKS,
    pre_stop: NO_HOOKS,
    provider: 'Tendril runs only containers',
    models: 'Tendril runs only containers',
    label_file: 'move them to labels',
  },
  noted: {
    annotations: 'has no effect',
    attach: 'has no effect: see the output with `tendril logs`',
    cpu_shares: 'has no effect',
    develop: 'has no effect',
    logging: 'has no effect: each node keeps the output for `tendril logs`',
    mem_reservation: 'has no effect: the limit is also the reservation',
    mem_swappiness: 'has no effect',
    memswap_limit: 'has no effect: with a memory limit, containers do not swap',
    oom_kill_disable: 'has no effect',
    oom_score_adj: 'has no effect',
    pids_limit: 'has no effect',
    stdin_open: 'has no effect: a program that reads from a terminal exits immediately',
    tty: 'has no effect: a program that reads from a terminal exits immediately',
  },
};

export const DEPLOY_FIELDS: OtherFields = {
  refused: { placement: 'write a Tendril manifest for this service, with spec.placement' },
  noted: {
    endpoint_mode: 'has no effect',
    labels: 'has no effect: use the labels of the service',
    rollback_config: 'has no effect: an update that fails is always rolled back',
  },
};

const ROLLED_BACK = 'has no effect: an update that fails is always rolled back';

export const UPDATE_FIELDS: OtherFields = {
  refused: {},
  noted: {
    delay: 'has no effect: the next instance is replaced when the previous one is ready',
    failure_action: ROLLED_BACK,
    max_failure_ratio: ROLLED_BACK,
    monitor: ROLLED_BACK,
    parallelism: 'has no effect: instances are replaced one at a time',
  },
};

export const AMOUNT_FIELDS: OtherFields = {
  refused: { devices: NOT_RESERVED, generic_resources: NOT_RESERVED },
  noted: { pids: 'has no effect' },
};

export const VOLUME_FIELDS: OtherFields = {
  refused: {
    external: "Tendril cannot use Docker volumes: mount the volume's folder instead",
    driver: ONLY_FOLDERS,
    driver_opts: ONLY_FOLDERS,
  },
  noted: { name: OWN_NAME, labels: 'has no effect' },
};

export const NETWORK_FIELDS: OtherFields = {
  refused: {
    external: 'services can resolve only the names of services in the same file',
    internal: 'containers can always make outbound connections',
    driver: OWN_NETWORK,
  },
  noted: {
    attachable: 'has no effect',
    driver_opts: 'has no effect',
    enable_ipv4: 'has no effect',
    enable_ipv6: 'has no effect',
    ipam: 'has no effect: services are found by name',
    labels: 'has no effect',
    name: OWN_NAME,
  },
};

export const CONTENTS_FIELDS: OtherFields = {
  refused: {
    external: 'specify its file here, or use a Tendril manifest',
    driver: 'specify its file here',
    driver_opts: 'specify its file here',
    template_driver: 'templates are not expanded',
  },
  noted: { name: OWN_NAME, labels: 'has no effect' },
};

/**
 * Default values. An unsupported field is accepted if it has one of these, because it then has no
 * effect.
 */
const DEFAULTS: readonly unknown[] = [
  ...[false, 'false', '', 'default'],
  ...['bridge', 'overlay', 'local', 'private', 'runc'],
];

/** Returns the fields that Tendril supports, and reports the others. */
export function takenFields(
  section: Readonly<Record<string, unknown>>,
  { noted, refused }: OtherFields,
  place: Place,
): Record<string, unknown> {
  const taken = Object.entries(section).filter(([name, value]) => {
    if (value === null || name.startsWith('x-')) return false;
    const isEmpty = typeof value === 'object' && Object.keys(value).length === 0;
    if (Object.hasOwn(refused, name)) {
      if (!isEmpty && !DEFAULTS.includes(value)) place.at(name).refuse(`${refused[name]}`);
      return false;
    }
    if (Object.hasOwn(noted, name)) place.at(name).note(`${noted[name]}`);
    return !Object.hasOwn(noted, name);
  });
  return Object.fromEntries(taken);
}
