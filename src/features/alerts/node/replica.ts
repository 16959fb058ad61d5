/** Alerts on a replica: calls the webhooks that the controller asks for. */
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { WebhookCaller } from './webhook-caller.ts';

export const alertsOnReplica: ReplicaFeature = {
  create({ clock, identity }) {
    const openWebhook = async () => (await import('./http-webhook.ts')).webhook;
    const caller = new WebhookCaller({ cipher: () => identity.cipher, clock, openWebhook });
    return {
      effects: {
        carryOut(effect, respond) {
          if (effect.type === 'callWebhook') void caller.call(effect).then(respond);
        },
        close: () => caller.close(),
      },
    };
  },
};
