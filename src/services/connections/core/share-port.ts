import type { PortFailure, PublishedPort } from '../../../core/model/spec/publish.ts';

/**
 * Decides which services get a port that they all publish. Services with different hosts can share
 * it, because the TLS server name identifies the host.
 */
export function sharePort(published: readonly PublishedPort[]): {
  readonly open: readonly PublishedPort[];
  readonly closed: readonly PortFailure[];
} {
  const open: PublishedPort[] = [];
  const closed: PortFailure[] = [];
  for (const port of published) {
    const { host, service } = port;
    const rival = open.find((one) => !one.host || !host || one.host === host);
    if (!rival) open.push(port);
    else if (rival.service !== service || rival.host !== host)
      closed.push({
        ...port,
        reason: `service ${rival.service} already uses it${host ? '' : ', and only services with a host can share a port'}`,
      });
  }
  return { open, closed };
}
