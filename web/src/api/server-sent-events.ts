/** Parses the server-sent events of the API, which have one line of JSON each. */

export interface ReceivedEvent {
  readonly event: string;
  readonly data: unknown;
}

export class EventParser {
  #rest = '';

  /** Returns the events that `text` completes. Heartbeats are no events. */
  push(text: string): ReceivedEvent[] {
    const blocks = (this.#rest + text).split('\n\n');
    this.#rest = blocks.pop() ?? '';
    return blocks.flatMap((block) => {
      // Not a regular expression: its line ends include U+2028, which JSON does not escape.
      const lines = block.split('\n');
      const field = (name: string) =>
        lines.find((line) => line.startsWith(name))?.slice(name.length);
      const data = field('data: ');
      return data === undefined ? [] : { event: field('event: ') ?? '', data: JSON.parse(data) };
    });
  }
}
