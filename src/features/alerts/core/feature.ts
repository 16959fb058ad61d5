import type { OrchestratorFeature } from '../../../core/orchestrator/feature.ts';
import { AlertController } from './alert-controller.ts';
import type { WebhookCall, WebhookResult } from './alert-webhooks.ts';
import { type AlertStep, applyAlertStep } from './alerts.ts';
import { alertRules } from './rules.ts';

export interface AlertTypes {
  readonly command: { readonly type: 'alert'; readonly steps: readonly AlertStep[] };
  readonly input: WebhookResult;
  readonly effect: WebhookCall;
}

export const alerts: OrchestratorFeature<AlertTypes['command']> = {
  rules: { Alert: alertRules },
  commands: {
    alert(state, { steps }, atMs, changes) {
      for (const step of steps) applyAlertStep(state, step, atMs, changes);
    },
  },
  createController: (context, views) => new AlertController(context, views),
};
