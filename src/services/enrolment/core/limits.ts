export const enrolmentLimits = {
  /** Machines that are listed as waiting for approval. Protects the leader's memory. */
  waitingMachines: 1_000,
  /** The same for one enrolment token, so that a leaked token does not fill the whole list. */
  waitingMachinesPerToken: 250,
  /** The latest approvals for a level below that are remembered. Protects the state's size. */
  referrals: 1_000,
  /** The MAC addresses that a waiting machine reports. Protects the leader's memory. */
  macAddresses: 8,
  /** The characters of a waiting machine's last error. Protects the leader's memory. */
  joinProblemLength: 300,
  /** The approved machines of a member, and also its unapproved ones. Protects the state's size. */
  machinesPerMember: 32,
  /** The log entries about one member's machines within 30 seconds. Protects the disk. */
  machineWrites: 8,
} as const;
