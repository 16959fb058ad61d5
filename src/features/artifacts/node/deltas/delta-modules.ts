/** Loads each side of a delta on first use. Both need zstd, which the simulation must not reach. */
export const deltaModules = {
  loadSender: async () => (await import('./delta-sender.ts')).DeltaSender,
  loadReceiver: async () => (await import('./delta-receiver.ts')).DeltaReceiver,
};
