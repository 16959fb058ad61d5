/** Alerts on a replica: lists them, and calls the webhooks that the controller asks for. */
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { createAlertApi } from '../api/index.ts';
import { AlertTable } from '../core/alerts.ts';
import { hasCauseEnded } from '../core/causes.ts';
import { WebhookCaller } from './webhook-caller.ts';

export const alertsOnReplica: ReplicaFeature = {
  create({ clock, core, identity }) {
    const openWebhook = async () => (await import('./http-webhook.ts')).createWebhook();
    const caller = new WebhookCaller({ cipher: () => identity.cipher, clock, openWebhook });
    return {
      api: createAlertApi(() => {
        const context = core.viewContext(clock.nowMs());
        const { problems } = core.state.part(AlertTable);
        return problems.values().filter((one) => !hasCauseEnded(one, context));
      }),
      effects: {
        carryOut(effect, respond) {
          if (effect.type === 'callWebhook') void caller.call(effect).then(respond);
        },
        close: () => caller.close(),
      },
    };
  },
};
