/** The editor's look. Its colours are the page's tokens, so it follows both themes. */
import { HighlightStyle, syntaxHighlighting } from '@codemirror/language';
import { EditorView } from '@codemirror/view';
import { tags } from '@lezer/highlight';

const SELECTED = { background: 'var(--accent)', color: 'var(--on-accent)' };

export const editorTheme = [
  syntaxHighlighting(
    HighlightStyle.define([
      { tag: tags.propertyName, color: 'var(--accent)' },
      { tag: tags.string, color: 'var(--good)' },
      { tag: [tags.number, tags.bool, tags.null], color: 'var(--warning)' },
      { tag: [tags.comment, tags.meta, tags.punctuation], color: 'var(--muted)' },
    ]),
  ),
  EditorView.theme({
    '&': { height: '100%', border: '1px solid var(--border-strong)', borderRadius: '6px' },
    '&.cm-focused': { outline: '2px solid var(--accent)', outlineOffset: '-1px' },
    '.cm-scroller': { font: 'var(--small) / 1.6 var(--mono)', borderRadius: '6px' },
    '.cm-content': { caretColor: 'var(--text)' },
    '.cm-placeholder': { color: 'var(--muted)' },
    '.cm-gutters': { border: 0, background: 'var(--background)', color: 'var(--muted)' },
    '.cm-tooltip': {
      border: '1px solid var(--border-strong)',
      borderRadius: '6px',
      background: 'var(--surface)',
      boxShadow: '0 4px 16px #0003',
    },
    '.cm-tooltip.cm-tooltip-autocomplete > ul': { maxHeight: 'none' },
    '.cm-tooltip-autocomplete ul li[aria-selected]': SELECTED,
    '.cm-explanation, .cm-tooltip.cm-completionInfo, .cm-diagnostic': {
      maxWidth: 'min(28rem, 90vw)',
      padding: '6px 10px',
      whiteSpace: 'pre-line',
    },
    '.cm-panels.cm-panels-bottom': {
      padding: '4px 10px',
      borderColor: 'var(--border)',
      background: 'none',
      color: 'var(--muted)',
    },
  }),
];
