import type { OrchestratorFeature } from '../../../core/orchestrator/feature.ts';
import { type ExpireObjects, ExpiryController, expireObjects } from './expiry.ts';
import { artifactRules } from './kind/rules.ts';

export const artifacts: OrchestratorFeature<ExpireObjects> = {
  rules: { Artifact: artifactRules },
  commands: { expireObjects },
  createController: (context) => new ExpiryController(context),
};
