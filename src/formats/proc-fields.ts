/** Reads the `Name: value` lines of files such as /proc/meminfo and /proc/PID/status. */

/** The trimmed value of the first line with this name, or undefined if there is none. */
export function readField(text: string, name: string): string | undefined {
  const start = `\n${text}`.indexOf(`\n${name}:`);
  if (start < 0) return undefined;
  const end = text.indexOf('\n', start);
  return text.slice(start + name.length + 1, end < 0 ? undefined : end).trim();
}
