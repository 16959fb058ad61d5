/**
 * The commands for backup and restore in docs/how-to/operations.md, so that tests run the real
 * guide.
 */
import { readFileSync } from 'node:fs';
import { assert, must } from '../../src/core/base/assert.ts';

const GUIDE = new URL('../../docs/how-to/operations.md', import.meta.url);

/**
 * Returns the first shell block after the heading, with the test's folders. The caller takes the
 * place of systemd: it stops `tendril` before the script, and starts it afterwards.
 */
export function readBackupGuide(
  heading: '## Backup' | '### Restore',
  folders: { readonly data: string; readonly backups: string },
): string {
  const guide = readFileSync(GUIDE, 'utf8');
  const section = guide.slice(guide.indexOf(`${heading}\n`));
  const lines = must(section.split('```')[1], 'a shell block').trim().split('\n').slice(1);
  assert(lines.shift() === 'systemctl stop tendril', 'the guide first stops tendril');
  assert(lines.pop() === 'systemctl start tendril', 'the guide finally starts tendril');
  return lines
    .join('\n')
    .replaceAll('/var/lib/tendril', folders.data)
    .replaceAll('/var/backups', folders.backups);
}
