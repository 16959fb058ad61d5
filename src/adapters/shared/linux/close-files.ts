/**
 * Keeps Tendril's open files from the programs that it starts. Node's own files are closed on exec,
 * but LevelDB's are not, so a child could write to the orchestrator's log.
 */
import { existsSync } from 'node:fs';

const CLOSE = `eval "exec \${file##*/}>&-"`;

/** A command prefix that closes all files except standard input, output and error. */
export function withoutFiles(): readonly string[] {
  return ['/bin/sh', '-c', closeFiles(3), 'sh'];
}

/**
 * Closes all descriptors from `first` on, then executes the shell's arguments. dash cannot close
 * descriptors above 9, so bash does that if it is installed. If no shell can, the start fails.
 */
export function closeFiles(first: number): string {
  const low = Array.from({ length: 10 - first }, (_, index) => `${first + index}>&-`).join(' ');
  const forHigh = (action: string) =>
    `for file in /proc/self/fd/*; do case $file in */fd/??*) ${action};; esac; done; exec "$@"`;
  const able = existsSync('/bin/bash') ? '/bin/bash --norc' : '/bin/sh';
  return `exec ${low}; ${forHigh(`exec ${able} -c '${forHigh(CLOSE)}' sh "$@"`)}`;
}
