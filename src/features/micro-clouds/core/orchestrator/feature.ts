import type { OrchestratorFeature } from '../../../../core/orchestrator/feature.ts';
import type { Formation } from '../formation.ts';
import { applyOwnFormation } from '../formed-cluster/apply-own-formation.ts';
import { scalingPolicyRules } from '../kinds/scaling-policy/rules.ts';
import { topologyRules } from '../kinds/topology/rules.ts';
import { applyFormationStep } from './apply-formations.ts';
import { applyCleanupStep, type FormationCleanupStep } from './cleanup.ts';
import { FormationController } from './formation-controller.ts';
import type { FormationStep } from './formation-steps.ts';

export interface MicroCloudTypes {
  readonly command: /** Decisions about clusters that are formed from free nodes. */
    | { readonly type: 'form'; readonly steps: readonly FormationStep[] }
    /** The members of this cluster, as decided by the home of its nodes. */
    | { readonly type: 'ownFormation'; readonly formation: Formation };
  readonly input: never;
  readonly cleanupStep: FormationCleanupStep;
  readonly effect: never;
  readonly init: {
    /** Set for the founder of a cluster of free nodes (ADR 0048). */
    readonly formation?: Formation | undefined;
  };
}

export const microClouds: OrchestratorFeature<MicroCloudTypes['command']> = {
  rules: { ScalingPolicy: scalingPolicyRules, Topology: topologyRules },
  commands: {
    form(state, { steps }, atMs, changes) {
      for (const step of steps) applyFormationStep({ state, atMs, changes }, step);
    },
    ownFormation: (state, { formation }, atMs, changes) =>
      applyOwnFormation({ state, atMs, changes }, formation),
  },
  cleanUp: (state, step, atMs, changes) => applyCleanupStep({ state, atMs, changes }, step),
  createController: (context) => new FormationController(context),
};
