/**
 * Posts to webhooks over HTTP and HTTPS. The receiver may be hostile, and its address may contain a
 * secret.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import { sendRequest } from '../../../io/http-client.ts';
import { describeHttpFailure } from '../../../io/http-failure.ts';
import type { Webhook } from './webhook.ts';

export const webhook: Webhook = {
  async post(address, { body, parameters = {} }, signal) {
    try {
      const to = new URL(address);
      for (const [name, value] of Object.entries(parameters)) to.searchParams.set(name, value);
      const response = await sendRequest({
        to,
        isExternal: true,
        method: 'POST',
        headers: { 'content-type': 'application/json', 'user-agent': 'tendril' },
        body,
        maxHeaderBytes: limits.healthHeaderBytes,
        signal,
      });
      const { statusCode: status = 0 } = response.destroy();
      return status >= 200 && status <= 299 ? null : `it responded with status ${status}`;
    } catch (error) {
      return describeHttpFailure(error);
    }
  },
};
