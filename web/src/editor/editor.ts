/**
 * The YAML editor for manifests (ADR 0044). This folder imports only types from the rest of the
 * page, so that it is bundled as one file with its own size budget.
 */
import { acceptCompletion, autocompletion, closeBrackets } from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { yaml } from '@codemirror/lang-yaml';
import {
  type Diagnostic,
  forEachDiagnostic,
  linter,
  lintGutter,
  nextDiagnostic,
} from '@codemirror/lint';
import type { EditorState, Text } from '@codemirror/state';
import {
  EditorView,
  highlightSpecialChars,
  hoverTooltip,
  keymap,
  lineNumbers,
  type Panel,
  placeholder,
  showPanel,
  type Tooltip,
} from '@codemirror/view';
import type { ErrorDetail } from '../../../src/core/model/errors.ts';
import { completeAt, explainAt } from './assistance.ts';
import type { ManifestReference } from './schema.ts';
import { editorTheme } from './theme.ts';

/** Set by scripts/steps/web.mjs. */
declare const MANIFEST_REFERENCE: string;

const reference: ManifestReference = JSON.parse(MANIFEST_REFERENCE);

const EXAMPLE = `apiVersion: tendril/v1
kind: Service
metadata: { name: web }
spec:
  runtime: container
  image: nginx:alpine
  replicas: 2`;

interface EditorInit {
  readonly text: string;
  /** The text that can be discarded without loss. */
  readonly savedText: string;
  readonly onChange: (text: string) => void;
  readonly findErrors: (text: string) => Promise<readonly ErrorDetail[]>;
}

export function openEditor(parent: Element, { text, savedText, onChange, findErrors }: EditorInit) {
  const view = new EditorView({
    parent,
    doc: text,
    extensions: [
      yaml(),
      editorTheme,
      lineNumbers(),
      lintGutter(),
      history(),
      closeBrackets(),
      highlightSpecialChars(),
      placeholder(EXAMPLE),
      hoverTooltip(explain),
      showPanel.of(createStatusLine),
      autocompletion({
        icons: false,
        // The list cannot take the focus, so it turns pages instead of scrolling.
        maxRenderedOptions: 10,
        override: [
          (context) =>
            context.explicit || context.matchBefore(/\w[\w/-]*|: /)
              ? completeAt(reference, `${context.state.doc}`, context.pos)
              : null,
        ],
      }),
      linter(async ({ state: { doc } }) =>
        doc.length === 0 ? [] : (await findErrors(`${doc}`)).map((one) => diagnosticOf(doc, one)),
      ),
      keymap.of([
        ...defaultKeymap,
        ...historyKeymap,
        // Otherwise Tab moves the focus, so the editor is no keyboard trap.
        { key: 'Tab', run: acceptCompletion },
        { key: 'F8', run: nextDiagnostic },
        // One Escape too many after a completion would close the dialog and discard the edits.
        { key: 'Escape', run: ({ state }) => `${state.doc}` !== savedText },
      ]),
      EditorView.contentAttributes.of({ 'aria-label': 'Manifest', tabindex: '0' }),
      EditorView.updateListener.of(({ docChanged, state }) => {
        if (docChanged) onChange(`${state.doc}`);
      }),
    ],
  });
  view.focus();
  return view;
}

function explain({ state }: EditorView, position: number): Tooltip | null {
  const found = explainAt(reference, `${state.doc}`, position);
  if (!found) return null;
  const dom = document.createElement('div');
  dom.className = 'cm-explanation';
  dom.textContent = found.explanation;
  return { pos: found.from, end: found.to, create: () => ({ dom }) };
}

/** An error has only a start, so the mark covers the word there. */
function diagnosticOf(doc: Text, { line, column, field, message }: ErrorDetail): Diagnostic {
  const row = doc.line(Math.min(line || 1, doc.lines));
  const from = Math.min(row.from + (column || 1) - 1, row.to);
  const to = from + doc.sliceString(from, row.to).search(/[\s:,\]}]|$/);
  return { from, to, severity: 'error', message: field ? `${field}: ${message}` : message };
}

/** Screen readers and touch screens cannot hover over a mark, so one error is also spelt out. */
function createStatusLine(view: EditorView): Panel {
  const dom = document.createElement('div');
  dom.role = 'status';
  const update = ({ state }: { readonly state: EditorState }): void => {
    const status = statusOf(state);
    if (dom.textContent !== status) dom.textContent = status;
  };
  update(view);
  return { dom, update };
}

function statusOf(state: EditorState): string {
  const errors: { line: number; message: string }[] = [];
  const lineAt = (position: number) => state.doc.lineAt(position).number;
  forEachDiagnostic(state, ({ message }, from) => errors.push({ line: lineAt(from), message }));
  const shown = errors.find(({ line }) => line === lineAt(state.selection.main.head)) ?? errors[0];
  if (!shown) return 'Ctrl+Space suggests fields and values.';
  const more = errors.length > 1 ? ` (${errors.length - 1} more; press F8 for the next)` : '';
  return `Line ${shown.line}: ${shown.message}${more}`;
}
