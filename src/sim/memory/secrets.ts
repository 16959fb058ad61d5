/** Stub secrets for test and simulation nodes, whose services have none. */
import type { SecretFiles } from '../../ports/secret-files.ts';

const files: SecretFiles = {
  write: () => ({ folders: [], changed: [] }),
  createFolder: () => '',
  keepOnly: () => undefined,
  remove: () => undefined,
};

export const noSecrets = { open: (sealed: string) => sealed, files };
