import { sealedSettingsRules } from '../../../../core/kinds/sealed-settings.ts';
import type { OrchestratorFeature } from '../../../../core/orchestrator/feature.ts';
import { BACKUP_STORE, type SealedStoreSpec } from './schema.ts';

const rules = sealedSettingsRules(BACKUP_STORE, ({ s3, ...rest }: SealedStoreSpec) => ({
  ...rest,
  s3: s3 ? { ...s3, credentials: s3.credentials.digest } : null,
}));

export const backupStores: OrchestratorFeature = { rules: { [BACKUP_STORE]: rules }, commands: {} };
