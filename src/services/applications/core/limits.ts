/** The limits of applications. */
export const applicationLimits = {
  /** Applications of one orchestrator. Protects its memory and its snapshots. */
  applications: 2_000,
  /** Resources of one application. Protects the size of a log entry. */
  applicationMembers: 200,
  /** The source of a per-site project as JSON. Protects the size of log entries and snapshots. */
  projectSourceLength: 768 * 1024,
  /** Size of the distinct patches of a per-site project as JSON. Protects entries and messages. */
  projectPatchesLength: 1024 * 1024,
  /** The author or the subject of a commit. Protects the size of snapshots. */
  commitTextLength: 200,
} as const;
