/**
 * The environment for a program that downloads from the npm registry. It has the developer's
 * NODE_EXTRA_CA_CERTS, which vitest.config.ts keeps from all other programs.
 */
export function npmEnv(): NodeJS.ProcessEnv {
  const certificates = process.env.TENDRIL_TEST_CA_CERTS;
  return certificates ? { ...process.env, NODE_EXTRA_CA_CERTS: certificates } : process.env;
}
