/** The handlers that carry out the effects of features on an orchestrator's replica. */
import type { CreateEffectHandler } from '../drivers/orchestrator/effect-handler.ts';
import { createAlertEffectHandler } from './alerts/node/effect-handler.ts';

export const EFFECT_HANDLERS: readonly CreateEffectHandler[] = [createAlertEffectHandler];
