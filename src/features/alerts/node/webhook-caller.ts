/**
 * Calls webhooks for an orchestrator, each with a timeout. This is the only place where the address
 * is readable.
 */

import type { SecretCipher } from '../../../core/model/spec/secrets.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { WebhookCall, WebhookResult } from '../core/alert-webhooks.ts';
import { alertLimits } from '../core/limits.ts';
import type { Webhook } from './webhook.ts';

export interface WebhookCallerComponents {
  readonly clock: Clock;
  /**
   * Creates the webhook client. It is called lazily for the first message, because few
   * orchestrators have a webhook.
   */
  readonly openWebhook: () => Promise<Webhook>;
  /** Returns the cipher for secrets, or null while this replica does not hold the voters' key. */
  readonly cipher: () => SecretCipher | null;
}

export class WebhookCaller {
  readonly #components: WebhookCallerComponents;
  readonly #running = new Set<AbortController>();

  constructor(components: WebhookCallerComponents) {
    this.#components = components;
  }

  async call(call: WebhookCall): Promise<WebhookResult> {
    const { alert, upTo } = call;
    return { type: 'webhookAnswered', alert, upTo, problem: await this.#post(call) };
  }

  /** Cancels all calls. */
  close(): void {
    for (const abort of this.#running) abort.abort();
  }

  async #post({ allowsLocal, body, parameters, to: sealed }: WebhookCall): Promise<string | null> {
    const { cipher, clock, openWebhook } = this.#components;
    const abort = new AbortController();
    const cancelTimer = clock.startTimer(alertLimits.webhookTimeoutMs, () => abort.abort());
    this.#running.add(abort);
    try {
      const address = cipher()?.open(sealed);
      if (address === undefined) return "this replica cannot decrypt the webhook's URL yet";
      const webhook = await openWebhook();
      return await webhook.post({ address, allowsLocal }, { body, parameters }, abort.signal);
    } catch (error) {
      return error instanceof Error ? error.message : String(error); // of `open`
    } finally {
      cancelTimer();
      this.#running.delete(abort);
    }
  }
}
