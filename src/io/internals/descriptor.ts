/** The file descriptor of a `Socket` of `node:net`, or -1 if the socket is closed. */
export function descriptorOf(socket: object): number {
  return (socket as { _handle?: { fd?: number } | null })._handle?.fd ?? -1;
}
