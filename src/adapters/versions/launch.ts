/**
 * The environment variables through which the launcher and a version of tendril communicate. A
 * launcher stays installed for years, so the meaning of these names never changes (ADR 0045).
 */
export const LAUNCH = {
  /** Set by the launcher to the version that was installed together with it. */
  installed: 'TENDRIL_LAUNCH_INSTALLED',
  /** Set by the launcher to the reason why the new version failed its trial. */
  failure: 'TENDRIL_LAUNCH_FAILURE',
  /** Tells the launcher which version to start on trial. */
  next: 'TENDRIL_LAUNCH_NEXT',
  /** Set by the old version to its own protocol version, for the version on trial to read. */
  previous: 'TENDRIL_LAUNCH_PREVIOUS',
} as const;

/** The message that a version on trial sends to the launcher once the operator has reached it. */
export const CONFIRMED = 'confirmed';

export type LaunchVariables = { readonly [Name in keyof typeof LAUNCH]?: string | undefined };

/**
 * Reads the launch variables and removes them from the environment, so that they apply to one start
 * only.
 */
export function takeLaunch(): LaunchVariables {
  const entries = Object.entries(LAUNCH).map(([name, variable]) => [name, process.env[variable]]);
  for (const variable of Object.values(LAUNCH)) delete process.env[variable];
  return Object.fromEntries(entries);
}

/**
 * Returns the value of `--data-dir`. It scans the arguments instead of parsing them, because the
 * launcher does not know the flags of later versions. Arguments after `--` belong to another
 * program.
 */
export function dataDirectoryFlag(all: readonly string[]): string | undefined {
  const words = all.includes('--') ? all.slice(0, all.indexOf('--')) : all;
  const index = words.findLastIndex((word) => /^--data-dir(=|$)/.test(word));
  return index === -1 ? undefined : words[index]?.slice('--data-dir='.length) || words[index + 1];
}
