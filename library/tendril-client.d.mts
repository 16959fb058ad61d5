export interface ClientMove {
  /** The origins of the old and the new instance. */
  readonly from: string;
  readonly to: string;
}

export interface FollowingOptions {
  /**
   * Copies the session to the new instance, while no request is in flight. If it rejects or takes
   * longer than 3 s, the client stays and tries again later.
   */
  carry?(move: ClientMove & { readonly signal: AbortSignal }): Promise<void>;
  /** Called after each move. */
  onMove?(move: ClientMove): void;
  /** Called when the client cannot follow, before it tries again. */
  onError?(error: Error): void;
  /** The origin of an instance. With HTTPS, a name that the instance's certificate covers. */
  originOf?(instance: { readonly address: string; readonly port: number }): string;
}

export class FollowingClient {
  /** `url` is the origin of the service, such as `http://game.edge.example.org:8080`. */
  constructor(url: string, options?: FollowingOptions);
  /** The origin of the instance that gets the next request. */
  readonly origin: string;
  /** Like `fetch`, for a path of the service. */
  fetch(path: string, init?: RequestInit): Promise<Response>;
  /** Stops following. Until then, the client counts as a user of its instance. */
  close(): void;
}
