/** `allow` and `require` of a Namespace: what its users may do with machines. */

import * as z from 'zod/mini';
import { boundedString, maxItems } from '../base/length-checks.ts';
import { limits } from '../base/limits/limits.ts';
import { labelsSchema } from './labels.ts';
import { networkDriverSchema, networkNameSchema, subnetSchema } from './spec/container-networks.ts';
import { DEVICE_KIND_PATTERN } from './spec/devices.ts';
import {
  deviceRuleSchema,
  engineRuntimeSchema,
  macAddressSchema,
  securityOptionSchema,
  sysctlNameSchema,
  ulimitNameSchema,
} from './spec/engine-options.ts';
import { findPathProblem, pathSchema, toAbsolutePath } from './spec/paths.ts';
import type { RuntimeName } from './spec/service.ts';

const listOf = <Item extends z.core.$ZodType>(item: Item) =>
  z.optional(z.array(item).check(maxItems(limits.hostAllowances)));

const mountSchema = z.strictObject({
  path: pathSchema('host'),
  readOnly: z.optional(z.boolean()),
});

const isDevice = (device: string) =>
  DEVICE_KIND_PATTERN.test(device) || findPathProblem(device, 'device') === null;

export const hostAllowanceSchema = z
  .strictObject({
    mounts: listOf(mountSchema),
    /**
     * The allowed devices: paths for a spec's `devices`, and device kinds for its
     * `resources.devices`.
     */
    devices: listOf(
      boundedString(4096).check(
        z.refine(isDevice, 'expected a path such as /dev/ttyUSB0, or a kind such as gpu'),
      ),
    ),
    capabilities: listOf(
      z
        .string()
        .check(z.regex(/^[A-Z_]{1,32}$/, 'expected a capability such as NET_ADMIN, or ALL')),
    ),
    users: listOf(
      z
        .string()
        .check(
          z.regex(/^[A-Za-z_][\w.-]{0,31}$/, 'expected the name of a Linux user, such as www-data'),
        ),
    ),
    /**
     * The privileged ports that may be used in `hostPort` and `publish`. Ports above 1023 need no
     * allowance.
     */
    ports: listOf(z.int().check(z.minimum(1), z.maximum(1023))),
    externalNetworks: listOf(networkNameSchema),
    /** The allowed network drivers, with any options. `bridge` is only needed for options. */
    networkDrivers: listOf(networkDriverSchema),
    /** The ranges within which networks may choose their subnets. */
    subnets: listOf(subnetSchema),
    hostNetwork: z.optional(z.boolean()),
    unisolated: z.optional(z.boolean()),
    actions: z.optional(z.boolean()),
    deviceCgroupRules: listOf(deviceRuleSchema),
    macAddresses: listOf(macAddressSchema),
    privileged: z.optional(z.boolean()),
    directPull: z.optional(z.boolean()),
    securityOptions: listOf(securityOptionSchema),
    engineRuntimes: listOf(engineRuntimeSchema),
    /** The Linux namespaces of the node that a container may share. */
    hostNamespaces: listOf(z.enum(['pid', 'ipc', 'uts', 'user', 'cgroup'])),
    sysctls: listOf(sysctlNameSchema),
    ulimits: listOf(ulimitNameSchema),
    /** A lower `oomScoreAdjust` or more `cpuShares` than other instances have. */
    priority: z.optional(z.boolean()),
  })
  .check(({ issues, value: { mounts = [] } }) => {
    const folders = mounts.map(({ path }) => toAbsolutePath(path).replace(/\/?$/, '/'));
    for (const [at, folder] of folders.entries()) {
      const outer = mounts.find(({ readOnly }, other) => {
        const candidate = folders[other] ?? folder;
        return !readOnly && candidate !== folder && folder.startsWith(candidate);
      });
      if (outer === undefined) continue;
      const message = `a container that writes to ${outer.path} could turn it into a link to any folder; allow only one of the two`;
      issues.push({ code: 'custom', input: mounts, path: ['mounts', at, 'path'], message });
    }
  });
export type HostAllowance = z.output<typeof hostAllowanceSchema>;

const RUNTIMES: { readonly [Name in RuntimeName]: Name } = {
  container: 'container',
  javascript: 'javascript',
  process: 'process',
  python: 'python',
  vm: 'vm',
  wasm: 'wasm',
};

export const namespaceRequirementsSchema = z.strictObject({
  /** The only runtimes that programs may use. */
  runtimes: listOf(z.enum(RUNTIMES)),
  /** The labels that each program must ask for, in `placement.labels` or in `select`. */
  nodeLabels: z.optional(labelsSchema),
  /** Public keys in PEM form, of which one must have signed each container image. */
  imageKeys: listOf(
    z
      .string()
      .check(
        z.regex(
          /^-----BEGIN PUBLIC KEY-----[\s\w+/=]{60,2000}-----END PUBLIC KEY-----\s{0,2}$/,
          'expected the contents of cosign.pub',
        ),
      ),
  ),
});
export type NamespaceRequirements = z.output<typeof namespaceRequirementsSchema>;
