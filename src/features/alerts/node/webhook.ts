import type { WebhookMessage } from '../core/messages.ts';

/** Sends messages to addresses that users have given. */
export interface Webhook {
  /**
   * Sends a POST with a JSON body. Resolves to null if the receiver accepts it with a status from
   * 200 to 299, and otherwise to the reason, which never contains the address. Redirects are not
   * followed, and the response body is not read. When `signal` aborts, the connection is closed.
   */
  post(
    target: { readonly address: string; readonly allowsLocal: boolean },
    message: Omit<WebhookMessage, 'changes'>,
    signal: AbortSignal,
  ): Promise<string | null>;
}
