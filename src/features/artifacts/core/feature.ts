import type { OrchestratorFeature } from '../../../core/orchestrator/feature.ts';
import { artifactRules } from './kind/rules.ts';

export const artifacts: OrchestratorFeature = { rules: { Artifact: artifactRules }, commands: {} };
