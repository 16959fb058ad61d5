/** The faults and warnings that a node reports about itself (ADR 0039). */
import type { GuardLack, NodeCondition, Summary } from './messages/summary.ts';
import type { RuntimeName } from './spec/service.ts';

export interface ConditionRule {
  /** A fault and a warning raise an alert. A note describes how the machine is set up. */
  readonly severity: 'fault' | 'warning' | 'note';
  /** The instances that the node cannot run. */
  readonly prevents?: 'all' | readonly RuntimeName[];
  /** Whether new instances prefer other nodes although this one can run them. */
  readonly isAvoided?: true;
  /** The name of the check in `tendril doctor`. */
  readonly check: string;
  readonly label: string;
  readonly advice: string;
}

/** Ordered by importance. */
export const CONDITION_RULES = {
  DiskUnwritable: {
    severity: 'fault',
    prevents: 'all',
    check: 'disk',
    label: 'disk not writable',
    advice: 'Look for disk errors with `dmesg` on the node. The disk may have to be replaced.',
  },
  DiskFull: {
    severity: 'fault',
    prevents: 'all',
    check: 'disk',
    label: 'disk full',
    advice: 'Delete the service or the volume that fills the disk.',
  },
  EngineDown: {
    severity: 'fault',
    prevents: ['container'],
    check: 'containers',
    label: 'engine down',
    advice: 'Restart Docker or Podman on the node.',
  },
  DockerRulesMissing: {
    severity: 'fault',
    prevents: ['container'],
    check: 'firewall',
    label: 'containers cut off',
    advice: 'If the node cannot restore them, run `systemctl restart docker` there.',
  },
  ProcessesBroken: {
    severity: 'fault',
    prevents: ['process', 'javascript', 'wasm'],
    check: 'runtimes',
    label: 'processes broken',
    advice: 'Run `tendril doctor` on the node, and reinstall what it reports as missing.',
  },
  PythonBroken: {
    severity: 'fault',
    prevents: ['python'],
    check: 'runtimes',
    label: 'Python broken',
    advice: 'Reinstall Python 3 on the node, or restart tendril if you have removed it on purpose.',
  },
  QemuBroken: {
    severity: 'fault',
    prevents: ['vm'],
    check: 'runtimes',
    label: 'QEMU broken',
    advice: 'Reinstall QEMU on the node, or restart tendril if you have removed it on purpose.',
  },
  Rebooting: {
    severity: 'fault',
    prevents: 'all',
    check: 'reboot',
    label: 'rebooting',
    advice: 'Wait until the node is back.',
  },
  AddressMissing: {
    severity: 'warning',
    isAvoided: true,
    check: 'address',
    label: 'address missing',
    advice: "Check the node's cable and DHCP server, or correct `--address` if it is set.",
  },
  MemoryPressure: {
    severity: 'warning',
    isAvoided: true,
    check: 'memory',
    label: 'low memory',
    advice: 'Find the largest instances with `tendril top`, and limit or move them.',
  },
  Unguarded: {
    severity: 'warning',
    check: 'guards',
    label: 'unprotected',
    advice: 'Until then, its services run without this protection.',
  },
  VolumeHung: {
    severity: 'warning',
    check: 'volumes',
    label: 'volume hangs',
    advice: 'Check the disk or the server that is mounted there.',
  },
  DnsOutdated: {
    severity: 'warning',
    check: 'name servers',
    label: 'outdated DNS',
    advice:
      'If DNS lookups fail, run `tendril restart NAME --site SITE`, without `--site` if the node is at no site.',
  },
  UnderVoltage: {
    severity: 'warning',
    check: 'power',
    label: 'under-voltage',
    advice: 'Replace the power supply or its cable, because low voltage corrupts SD cards.',
  },
  Overheated: {
    severity: 'warning',
    check: 'temperature',
    label: 'overheated',
    advice: 'Improve the cooling, or reduce the load.',
  },
  ClockUnset: {
    severity: 'warning',
    check: 'clock',
    label: 'clock not set',
    advice: 'Check that the node can reach an NTP server.',
  },
  ClockSkewed: {
    severity: 'warning',
    check: 'clock',
    label: 'clock differs',
    advice: 'Check NTP on the node, or on the root if all nodes report this.',
  },
  LimitsNotEnforced: {
    severity: 'note',
    check: 'cgroups',
    label: 'no memory limits',
    advice: 'Run tendril as root. On Raspberry Pi OS, add `cgroup_enable=memory` to cmdline.txt.',
  },
} as const satisfies Record<string, ConditionRule>;

export type ConditionType = keyof typeof CONDITION_RULES;

/** The result of a node's checks: a description of each condition that is present. */
export type ConditionFindings = Readonly<Partial<Record<ConditionType, string>>>;

type WithConditions = Pick<Summary, 'conditions'> | null | undefined;

const RULES = new Map<string, ConditionRule>(Object.entries(CONDITION_RULES));
const TYPES = [...RULES.keys()];

/** A newer node may report a type that this version does not know, which then only warns. */
export function ruleOf({ type }: Pick<NodeCondition, 'type'>): ConditionRule {
  return RULES.get(type) ?? { severity: 'warning', check: type, label: type, advice: '' };
}

export function sortConditions(conditions: readonly NodeCondition[]): NodeCondition[] {
  const rankOf = ({ type }: NodeCondition) =>
    RULES.has(type) ? TYPES.indexOf(type) : TYPES.length;
  return conditions.toSorted((a, b) => rankOf(a) - rankOf(b) || (a.node < b.node ? -1 : 1));
}

/** The faults and warnings, most important first. */
export function problemsIn(summary: WithConditions): NodeCondition[] {
  return summary?.conditions?.filter((one) => ruleOf(one).severity !== 'note') ?? [];
}

export function findFault(summary: WithConditions): NodeCondition | undefined {
  return summary?.conditions?.find((one) => ruleOf(one).severity === 'fault');
}

/** Whether a node with these findings cannot run programs of the runtime. */
export function isPreventedBy(findings: ConditionFindings, runtime: string): boolean {
  return Object.keys(findings).some((type) => preventsRuntime(ruleOf({ type }), runtime));
}

export function preventsRuntime({ prevents }: ConditionRule, runtime: string): boolean {
  return prevents === 'all' || prevents?.some((one) => one === runtime) === true;
}

export function isRebooting(summary: WithConditions): boolean {
  return summary?.conditions?.some(({ type }) => type === 'Rebooting') === true;
}

export function hasFullDisk(summary: WithConditions): boolean {
  return summary?.conditions?.some(({ type }) => type === 'DiskFull') === true;
}

/** The cause and the remedy. A cluster's condition also names its node. */
export function describeCondition(condition: NodeCondition, kind: 'node' | 'cluster'): string {
  const where = kind === 'cluster' ? `node ${condition.node}: ` : '';
  return `${where}${condition.detail}. ${ruleOf(condition).advice}`.trimEnd();
}

/** Completes a sentence that begins with the name of a node or a site that lacks the guard. */
export function describeLack({ guard, remedy }: Pick<GuardLack, 'guard' | 'remedy'>): string {
  if (guard === 'ports') return `cannot close ports: ${remedy}`;
  if (guard === 'containers') return `cannot confine developers' containers: ${remedy}`;
  return `cannot enforce ${guard}: ${remedy}`;
}
