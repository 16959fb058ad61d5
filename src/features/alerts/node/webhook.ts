/** Sends messages to addresses that users have given. */
export interface Webhook {
  /**
   * Sends POST with a JSON body. Resolves to null if the receiver has accepted it, with a status
   * from 200 to 299, else to the reason. The reason never contains the address. Redirects are not
   * followed, and the body of the answer is not read. When `signal` aborts, the connection is
   * closed.
   */
  post(address: string, body: string, signal: AbortSignal): Promise<string | null>;
}
