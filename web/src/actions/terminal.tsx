/** A terminal with a shell in an instance or on a node. */
import '@xterm/xterm/css/xterm.css';
import { FitAddon } from '@xterm/addon-fit';
import { Terminal } from '@xterm/xterm';
import { useEffect, useRef, useState } from 'preact/hooks';
import { Notice } from '../components/states.tsx';
import type { HealthCondition } from '../state/health.ts';
import { Command } from './command.tsx';
import { SHELL, ShellSession, type ShellTarget } from './shell-session.ts';

const CONNECTING: HealthCondition = { health: 'busy', label: 'Connecting' };
/** A WebSocket cannot be paused. Output that the terminal cannot draw in time is dropped. */
const UNDRAWN_BYTES_MAX = 4 * 2 ** 20;

export function TerminalPanel(target: ShellTarget) {
  const { name, isNode } = target;
  const frame = useRef<HTMLDivElement>(null);
  const terminal = useRef<Terminal | null>(null);
  const [{ health, label }, setCondition] = useState(CONNECTING);
  const [attempt, setAttempt] = useState(0);
  const [isForScreenReader, setForScreenReader] = useState(false);
  useEffect(() => {
    if (frame.current === null) return;
    setCondition(CONNECTING);
    const opened = openTerminal(frame.current, target, setCondition);
    terminal.current = opened.terminal;
    return opened.close;
  }, [name, attempt]);
  useEffect(() => {
    if (terminal.current) terminal.current.options.screenReaderMode = isForScreenReader;
  }, [isForScreenReader, attempt]);
  const hasEnded = health === 'bad' || health === 'idle';
  return (
    <>
      <div role="status">
        {hasEnded ? (
          <Notice health={health} title="The session has ended">
            {label}
          </Notice>
        ) : (
          <p class="muted">{label}. Shift+Tab leaves the terminal.</p>
        )}
      </div>
      <div class="terminal-frame">
        <div ref={frame} />
      </div>
      <div class="dialog-foot">
        <Command words={isNode ? ['node', 'shell', name] : ['exec', name, '-it', '--', SHELL]} />
        <label class="choice">
          <input
            type="checkbox"
            checked={isForScreenReader}
            onChange={({ currentTarget }) => setForScreenReader(currentTarget.checked)}
          />
          Screen reader
        </label>
        {hasEnded && (
          <button type="button" onClick={() => setAttempt(attempt + 1)}>
            Reconnect
          </button>
        )}
      </div>
    </>
  );
}

function openTerminal(
  frame: HTMLElement,
  target: ShellTarget,
  changed: (now: HealthCondition) => void,
) {
  const { fontFamily, backgroundColor: background, color: foreground } = getComputedStyle(frame);
  const theme = { background, foreground };
  const terminal = new Terminal({ fontFamily, fontSize: 13, minimumContrastRatio: 4.5, theme });
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  terminal.open(frame);
  fit.fit();
  let undrawnBytes = 0;
  const output = (bytes: Uint8Array): void => {
    if (undrawnBytes > UNDRAWN_BYTES_MAX) return;
    undrawnBytes += bytes.length;
    terminal.write(bytes, () => {
      undrawnBytes -= bytes.length;
    });
  };
  const size = { rows: terminal.rows, columns: terminal.cols };
  const session = new ShellSession(target, size, { output, changed });
  terminal.onData((text) => session.write(text));
  terminal.onResize(({ rows, cols }) => session.resize({ rows, columns: cols }));
  // Let Shift+Tab move the focus out of the terminal, because Tab and Escape are sent to the shell.
  terminal.attachCustomKeyEventHandler(({ key, shiftKey }) => !(key === 'Tab' && shiftKey));
  terminal.focus();
  const observer = new ResizeObserver(() => fit.fit());
  observer.observe(frame);
  const close = (): void => {
    observer.disconnect();
    session.close();
    terminal.dispose();
  };
  return { terminal, close };
}
