/** The tail of a program's output, and the line in it that explains a failure. */
import { limits } from '../../core/base/limits/limits.ts';
import { hideValues } from '../../core/model/spec/secrets.ts';

/**
 * Matches detail lines: the indented lines of a stack trace or an object, and the version that Node
 * prints after them.
 */
const DETAIL = /^(\s|[\^}\])]|Node\.js v\d)/;

export class OutputTail {
  /** The last `limits.outputTailBytes` of what was added. */
  #bytes: Buffer = Buffer.alloc(0);

  add(chunk: Uint8Array): void {
    const joined = Buffer.concat([this.#bytes, chunk.subarray(-limits.outputTailBytes)]);
    this.#bytes = joined.subarray(-limits.outputTailBytes);
  }

  /** Returns the last `length` characters of the output, with the given secrets masked. */
  endWithout(secrets: readonly string[], length: number): string {
    const text = this.#bytes.toString();
    const shown = secrets.length === 0 ? text : hideValues(text, secrets, text.length);
    return shown.slice(-length);
  }

  /**
   * Returns the last line that is not a detail line, such as a stack frame, with the given secrets
   * masked. Empty if there is no output.
   */
  messageWithout(secrets: readonly string[]): string {
    const lines = this.#bytes.toString().split('\n');
    const written = lines.filter((line) => line.trim() !== '');
    const line = written.findLast((one) => !DETAIL.test(one)) ?? written.at(-1) ?? '';
    return hideValues(line.trim(), secrets, limits.outputLineLength);
  }
}
