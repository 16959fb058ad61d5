import type { CreateEffectHandler } from '../../../drivers/orchestrator/effect-handler.ts';
import { WebhookCaller } from './webhook-caller.ts';

export const createAlertEffectHandler: CreateEffectHandler = ({ cipher, clock }) => {
  const openWebhook = async () => (await import('./http-webhook.ts')).webhook;
  const caller = new WebhookCaller({ cipher, clock, openWebhook });
  return {
    carryOut(effect, respond) {
      if (effect.type === 'callWebhook') void caller.call(effect).then(respond);
    },
    close: () => caller.close(),
  };
};
