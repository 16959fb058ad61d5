/** Formats the output of `tendril history`. */
import { referenceTo } from '../../cli/kinds.ts';
import { formatTime } from '../../cli/output/age.ts';
import type { CellContext } from '../../cli/output/columns.ts';
import { formatRows } from '../../cli/output/table.ts';
import { LINE_WIDTH, wrapText } from '../../cli/output/wrap-text.ts';
import { printable } from '../../cli/shell.ts';
import { describeCause, versionState } from '../../cli/texts/services.ts';
import { describeCommit } from '../../core/model/rollouts/commit.ts';
import type { VersionView } from '../../core/model/views/views.ts';
import type {
  ApplicationVersionView,
  MemberChange,
} from '../../services/applications/core/view-schema.ts';

/** The changed fields of one member that `history` shows without `-o wide`. */
const FIELDS_SHOWN = 5;
const HASH_SHOWN = 12;

/** A table of the history, with the details of each row below it. */
export function formatHistory(
  history: readonly (ApplicationVersionView | VersionView)[],
  { lineWidth, paint, wide }: CellContext,
): string {
  const rows = history.map((one, at) => {
    const { text, tone } = versionState({ ...one, isPresent: at === history.length - 1 });
    const version = 'version' in one ? one.version : one.generation;
    const cause = one.cause === 'settings' ? 'settings' : describeCause(one).replace(/ to .*/, '');
    const author = printable(one.author ?? '').replaceAll('\n', ' ');
    const state = tone ? paint[tone](text) : text;
    return [String(version || '-'), state, formatTime(one.createdAtMs), author, cause];
  });
  const head = ['VERSION', 'STATE', 'DATE', 'AUTHOR', 'CAUSE'];
  const [header, ...lines] = formatRows({ head, rows }, lineWidth).map((row) => row.trimEnd());
  const blocks = history.flatMap((one, at) => [
    lines[at],
    ...describeDetail('commit', one.cause === 'apply' && one.commit && describeCommit(one.commit)),
    ...describeDetail(
      'changed',
      one.setting ?? ('change' in one && one.cause === 'apply' && one.change),
    ),
    ...('changes' in one ? one.changes.flatMap((change) => describeChange(change, wide)) : []),
    ...describeDetail('failed:', one.reason),
  ]);
  return `${[header, ...blocks].join('\n')}\n`;
}

function describeDetail(label: string, text: string | false | undefined): string[] {
  const indent = ' '.repeat(label.length + 3);
  const lines = text ? wrapText(onOneLine(text), LINE_WIDTH - indent.length) : [];
  return lines.map((line, at) => `${at === 0 ? `  ${label} ` : indent}${line}`);
}

function describeChange(change: MemberChange, wide: boolean): string[] {
  const { effect, fields } = change;
  const fieldsMax = wide ? Infinity : FIELDS_SHOWN;
  const lines = fields.slice(0, fieldsMax).flatMap((field) => describeField(field, wide));
  if (fields.length > fieldsMax) lines.push(`and ${fields.length - fieldsMax} more; see -o wide`);
  return [`  ${referenceTo(change)} ${effect}`, ...lines.map((line) => `    ${line}`)];
}

/** Without `wide`, the lines fit into `LINE_WIDTH` with their indentation. */
function describeField({ after, before, field }: MemberChange['fields'][number], wide: boolean) {
  const name = onOneLine(field);
  // Hidden and shortened values can look equal although they differ.
  if (before === after) return [`${name} changed`];
  const [from = '', to = ''] = [before, after].map((value) => {
    if (value === null) return '(none)';
    return field === 'sha256' && !wide ? value.slice(0, HASH_SHOWN) : onOneLine(value);
  });
  const line = `${name}: ${from} -> ${to}`;
  if (wide || line.length <= LINE_WIDTH - 4) return [line];
  const width = LINE_WIDTH - 9;
  const cut = (text: string) => (text.length > width ? `${text.slice(0, width - 1)}…` : text);
  return [`${name}:`, `     ${cut(from)}`, `  -> ${cut(to)}`];
}

function onOneLine(text: string): string {
  return printable(text === '' || text.includes('\n') ? JSON.stringify(text) : text);
}
