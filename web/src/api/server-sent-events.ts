/** Parses the server-sent events of the API, which have one line of JSON each. */

export interface ReceivedEvent {
  readonly event: string;
  readonly data: unknown;
}

/** Protects the memory of the tab from a cluster whose event never ends. */
export const EVENT_CHARACTERS = 2 ** 24;

export class EventParser {
  #rest = '';

  /** Returns the events that `text` completes, ignoring heartbeats. Throws on malformed input. */
  push(text: string): ReceivedEvent[] {
    const blocks = (this.#rest + text).split('\n\n');
    this.#rest = blocks.pop() ?? '';
    if (this.#rest.length > EVENT_CHARACTERS) throw new Error('an event is too long');
    return blocks.flatMap((block) => {
      // Split on `\n` rather than matching with a regular expression, which would treat U+2028 as a
      // line ending even though JSON does not escape it.
      const lines = block.split('\n');
      const field = (name: string) =>
        lines.find((line) => line.startsWith(name))?.slice(name.length);
      const data = field('data: ');
      return data === undefined ? [] : { event: field('event: ') ?? '', data: JSON.parse(data) };
    });
  }
}
