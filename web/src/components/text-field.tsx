/** Text inputs with a label, for a value in a signal. */
import type { Signal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { isName, NAME_HINT } from '../../../src/core/base/ids.ts';

interface TextFieldProps {
  readonly label: string;
  readonly text: Signal<string>;
  readonly placeholder?: string;
  readonly autofocus?: boolean;
}

export function TextField({ label, text, placeholder = '', autofocus = false }: TextFieldProps) {
  const input = useRef<HTMLInputElement>(null);
  // `autofocus` has no effect on a form that is loaded into a dialog which is already open.
  useEffect(() => (autofocus ? input.current?.focus() : undefined), []);
  return (
    <label>
      {label}
      <input
        ref={input}
        autofocus={autofocus}
        autocapitalize="none"
        spellcheck={false}
        placeholder={placeholder}
        value={text.value}
        onInput={({ currentTarget }) => {
          text.value = currentTarget.value;
        }}
      />
    </label>
  );
}

/** Says why the orchestrator would refuse a name. */
export function NameProblem({ name }: { readonly name: string }) {
  return name === '' || isName(name) ? null : <p role="alert">A name has {NAME_HINT}.</p>;
}
