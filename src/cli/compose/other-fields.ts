/**
 * The fields of the Compose Specification that Tendril does not take. A field is refused if the
 * program would behave differently from what its author expects. Else there is only a note.
 */
import type { Place } from './place.ts';

export interface OtherFields {
  /** Why Tendril refuses the field, and what to do instead. */
  readonly refused: Readonly<Record<string, string>>;
  /** Why the field has no effect. */
  readonly noted: Readonly<Record<string, string>>;
}

const RESOLVE = 'apply the output of `docker compose config` instead, which contains all of it';
const NO_SHARING = 'containers share nothing but volumes';
const NO_RIGHTS = 'containers get more rights only by cap_add and devices';
const NO_CONFINEMENT = 'containers get fewer rights only by cap_drop and user';
const NOT_RESERVED = 'cannot be reserved: name the paths in devices of the service';
const NO_KERNEL_SETTINGS = 'containers have the default settings of the kernel';
const OWN_DNS = 'containers have the name servers of their node';
const OWN_NETWORK = 'containers have a network of their own';
const LIMITS = 'use deploy.resources.limits';
const ONLY_VOLUMES = 'use a volume';
const ONLY_FOLDERS = 'a volume is a folder of its node';
const OWN_NAME = 'has no effect: its name is that in the file';
const NO_HOOKS = 'make it a part of the command';

export const FILE_FIELDS: OtherFields = {
  refused: { include: RESOLVE, models: 'Tendril runs only containers' },
  noted: {
    version: 'has no effect, as in Docker Compose',
  },
};

export const SERVICE_FIELDS: OtherFields = {
  refused: {
    extends: RESOLVE,
    profiles: 'there are no profiles: move the service to a file of its own, or leave out profiles',
    privileged: NO_RIGHTS,
    device_cgroup_rules: NO_RIGHTS,
    gpus: 'use resources.devices in a manifest of Tendril (docs/how-to/devices.md)',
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
    extra_hosts: 'containers find only services by name',
    external_links: 'containers find only services of the same file by name',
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
    init: 'the program itself is the first process of its container: start it with an init program',
    stop_signal: 'programs are stopped with the signal that their image names, or else SIGTERM',
    post_start: NO_HOOKS,
    pre_stop: NO_HOOKS,
    provider: 'Tendril runs only containers',
    models: 'Tendril runs only containers',
    label_file: 'write them to labels',
  },
  noted: {
    annotations: 'has no effect',
    attach: 'has no effect: see the output with `tendril logs`',
    cpu_shares: 'has no effect',
    develop: 'has no effect',
    logging: 'has no effect: each node keeps the output for `tendril logs`',
    mem_reservation: 'has no effect: a limit is reserved, too',
    mem_swappiness: 'has no effect',
    memswap_limit: 'has no effect: with a memory limit, containers do not swap',
    oom_kill_disable: 'has no effect',
    oom_score_adj: 'has no effect',
    pids_limit: 'has no effect',
    stdin_open: 'has no effect: a program that reads from a terminal ends at once',
    tty: 'has no effect: a program that reads from a terminal ends at once',
  },
};

export const DEPLOY_FIELDS: OtherFields = {
  refused: { placement: 'write a manifest of Tendril for this service, with spec.placement' },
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
    parallelism: 'has no effect: instances are replaced one after the other',
  },
};

export const AMOUNT_FIELDS: OtherFields = {
  refused: { devices: NOT_RESERVED, generic_resources: NOT_RESERVED },
  noted: { pids: 'has no effect' },
};

export const VOLUME_FIELDS: OtherFields = {
  refused: {
    external: 'Tendril cannot use the volumes of Docker: mount their folder instead',
    driver: ONLY_FOLDERS,
    driver_opts: ONLY_FOLDERS,
  },
  noted: { name: OWN_NAME, labels: 'has no effect' },
};

export const NETWORK_FIELDS: OtherFields = {
  refused: {
    external: 'services reach only those of the same file by name',
    internal: 'containers can always connect to the outside',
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
    external: 'name its file here, or use a manifest of Tendril',
    driver: 'name its file here',
    driver_opts: 'name its file here',
    template_driver: 'the text stays as it is',
  },
  noted: { name: OWN_NAME, labels: 'has no effect' },
};

/** Values with which a refused field changes nothing. */
const DEFAULTS: readonly unknown[] = [
  ...[false, 'false', '', 'default'],
  ...['bridge', 'overlay', 'local', 'private', 'runc'],
];

/** The fields that Tendril takes. It reports the others. */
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
