/** The checks of a node that have their result at once. */
import type { ConditionFindings } from '../../../core/model/conditions.ts';
import type { AgentDriverComponents } from '../../../drivers/agent/agent-driver-components.ts';
import type { AssignmentsFile } from '../../../drivers/agent/assignments-file.ts';

/** What the parts of the agent have noticed. */
interface AgentObservations {
  readonly address: string | null;
  readonly file: Pick<AssignmentsFile, 'failure' | 'isHung'>;
  readonly lacksDockerRules: boolean;
  readonly oldDns: string | null;
  readonly openPorts: string | undefined;
}

export function inspectNode(
  { findAddressProblem, meter, unlimitedRuntimes = [], volumes }: AgentDriverComponents,
  { address, file, lacksDockerRules, oldDns, openPorts }: AgentObservations,
): ConditionFindings {
  const badAddress = address && findAddressProblem?.(address);
  return {
    // After an error, a file system may refuse writes without calling itself read-only.
    ...(file.failure === 'other' && { DiskUnwritable: 'writes to the disk are failing' }),
    ...(file.isHung && { DiskUnwritable: 'a write to the disk is not finishing' }),
    ...meter.inspect?.(),
    ...(badAddress && { AddressMissing: badAddress }),
    ...(volumes.isAnyHung?.() && { VolumeHung: 'the file system of a volume is not responding' }),
    ...(openPorts !== undefined && { Unguarded: openPorts }),
    ...(oldDns !== null && { DnsOutdated: oldDns }),
    ...(lacksDockerRules && {
      DockerRulesMissing: "Docker's firewall rules are missing, so containers have no network",
    }),
    ...(unlimitedRuntimes.length > 0 && {
      LimitsNotEnforced: `memory limits are not enforced for ${unlimitedRuntimes.join(', ')}`,
    }),
  };
}
