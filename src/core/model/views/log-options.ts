/** The query of `GET /v1/instances/ID/logs`, for the clients of an orchestrator or a node. */
export interface LogOptions {
  readonly follow: boolean;
  /** Return only this many lines from the end of the output. */
  readonly tail?: number | undefined;
  readonly sinceMs?: number | undefined;
  readonly timestamps?: boolean | undefined;
  readonly previous?: boolean | undefined;
  /** Only the lines that match this pattern. `tail` then counts the matches. */
  readonly grep?: string | undefined;
  readonly ignoreCase?: boolean | undefined;
  /** For a finished task: the path to its node. */
  readonly node?: string | undefined;
}

/** Builds the URL path and query for reading an instance's logs, leaving out unused options. */
export function logsPath(id: string, options: LogOptions): string {
  return `/v1/instances/${encodeURIComponent(id)}/logs?${queryOf(options)}`;
}

/** Like `logsPath`, for Tendril's own log on a node. */
export function nodeLogsPath(node: string, { follow, sinceMs, tail }: LogOptions): string {
  return `/v1/nodes/${encodeURIComponent(node)}/logs?${queryOf({ follow, sinceMs, tail })}`;
}

function queryOf(options: LogOptions): string {
  const query = [`follow=${options.follow}`];
  const names = [
    'tail',
    'sinceMs',
    'timestamps',
    'previous',
    'grep',
    'ignoreCase',
    'node',
  ] as const;
  for (const name of names) {
    const value = options[name];
    if (value !== undefined && value !== false) query.push(`${name}=${encodeURIComponent(value)}`);
  }
  return query.join('&');
}
