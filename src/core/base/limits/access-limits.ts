/** Limits on users, roles and tokens. They are part of `limits`. */
export const accessLimits = {
  /** Users that one orchestrator declares. Protects the memory of each cluster below it. */
  users: 1_000,
  /** Roles that one orchestrator declares. Protects its memory and its snapshots. */
  roles: 100,
  /** Role bindings that one orchestrator declares. Protects the time to authenticate a user. */
  roleBindings: 1_000,
  /**
   * Number of users, groups, namespaces or clusters in one role binding. Protects the uplink from
   * oversized messages.
   */
  bindingNames: 100,
  /**
   * Length of a group name or cluster path in a role binding. Protects the uplink from oversized
   * messages.
   */
  bindingNameLength: 256,
  /** Valid tokens of one user. Protects the log from a user who creates tokens in a loop. */
  tokensPerUser: 20,
  /** Former login tokens and users that are remembered. Protects the links to sites. */
  formerIssuers: 256,
  /** The lifetime of a user's token. Protects against a token that was copied and forgotten. */
  userTokenLifeMs: 365 * 86_400_000,
  /** Addresses that are remembered for one token. Protects the memory of the API. */
  tokenAddresses: 4,
  /**
   * Levels of the tree between a cluster and the CA that a token names. Protects the command line
   * from a server that sends an endless chain of endorsements.
   */
  endorsements: 32,
} as const;
