/** Sets or removes a key in three steps: the value, the orchestrator's preview, and the result. */
import './contents.css';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { ApplyResponse, ApplyResult } from '../../../../src/api/schemas.ts';
import { describeEffects } from '../../../../src/changes/cli/describe-effects.ts';
import type { ChangePreview, KeyPatch } from '../../../../src/changes/core/schema.ts';
import { Command } from '../../actions/command.tsx';
import { useAttempt } from '../../actions/use-attempt.ts';
import { request } from '../../api/client.ts';
import { RequestError } from '../../api/error.ts';
import { Dialog } from '../../components/dialog.tsx';
import { ErrorNotice, Notice } from '../../components/states.tsx';
import { useDraft } from '../../state/draft.ts';
import { commandFor, type KeyEdit, type KeyTarget, keyEdit, pathOfKeys } from './keys.ts';

interface TypedKeys {
  /** The index of the chosen target. */
  readonly at: number;
  readonly key: string;
  readonly value: string;
  /** The values of the target's other required keys. */
  readonly others: Readonly<Record<string, string>>;
}

interface KeyReview {
  readonly target: KeyTarget;
  readonly change: KeyPatch;
  readonly result: ApplyResult;
  readonly preview: ChangePreview;
}

function close(): void {
  keyEdit.value = null;
}

/** Each page with keys renders this once. It opens when `keyEdit` is set. */
export function KeyDialog() {
  useEffect(() => close, []);
  const edit = keyEdit.value;
  return (
    edit && (
      <Dialog title={edit.key ? `Edit ${edit.key}` : 'Add a key'} onClose={close}>
        <KeySteps edit={edit} />
      </Dialog>
    )
  );
}

/** Without a `preview` to confirm, this is a dry run. Throws a `RequestError`. */
async function sendKeys(target: KeyTarget, body: KeyPatch, preview?: ChangePreview) {
  const path = `${pathOfKeys(target)}?${preview ? `basis=${preview.basis}` : 'dryRun=true'}`;
  const response = await request<ApplyResponse>(path, { body, accepted: preview?.harms ?? [] });
  const [result] = response.items;
  if (result?.error) throw new RequestError(result.error);
  return result && response.preview ? { result, preview: response.preview } : null;
}

function KeySteps({ edit }: { readonly edit: KeyEdit }) {
  const subject = [edit.key, ...edit.targets.map(({ kind, name }) => `${kind}/${name}`)].join();
  const [typed, forget] = useDraft<TypedKeys>(`key ${subject}`, {
    at: 0,
    key: edit.key ?? '',
    value: edit.value ?? '',
    others: {},
  });
  const [review, setReview] = useState<KeyReview | null>(null);
  const { attempt, clearError, error, isBusy } = useAttempt();
  const { at, key, value, others } = typed.value;
  const target = edit.targets[at];
  if (review) return <Review review={review} onSaved={forget} onBack={() => setReview(null)} />;
  if (!target) return null;
  const preview = (keys: KeyPatch['keys']) =>
    attempt(async () => {
      const change = { keys, create: target.create };
      const previewed = await sendKeys(target, change);
      if (previewed?.result.effect === 'unchanged') forget();
      setReview(previewed && { target, change, ...previewed });
    });
  const submit = (event: Event): void => {
    event.preventDefault();
    void preview({ ...(target.requiredKeys && others), [key.trim()]: value });
  };
  const onChange = (fields: Partial<TypedKeys>): void => {
    typed.value = { ...typed.value, ...fields };
  };
  return (
    <form onSubmit={submit} onInput={clearError} aria-busy={isBusy}>
      <KeyFields edit={edit} target={target} typed={typed.value} onChange={onChange} />
      <ErrorNotice error={error} />
      <div class="dialog-foot">
        {target.isRemovable && (
          <button type="button" onClick={() => preview({ [key]: null })}>
            Remove the key
          </button>
        )}
        <button type="submit" class="primary">
          Preview
        </button>
      </div>
    </form>
  );
}

interface KeyFieldsProps {
  readonly edit: KeyEdit;
  readonly target: KeyTarget;
  readonly typed: TypedKeys;
  readonly onChange: (fields: Partial<TypedKeys>) => void;
}

/** Most values have one line, where a final line break would go unnoticed. Shift+Enter adds one. */
function submitOnEnter(event: KeyboardEvent & { currentTarget: HTMLTextAreaElement }): void {
  const { currentTarget: field, isComposing, key, shiftKey } = event;
  if (key !== 'Enter' || shiftKey || isComposing || field.value.includes('\n')) return;
  event.preventDefault();
  field.form?.requestSubmit();
}

function KeyFields({ edit, target, typed, onChange }: KeyFieldsProps) {
  const isSecret = target.kind === 'secret';
  const otherKeys = target.requiredKeys?.filter((key) => key !== edit.key) ?? [];
  const valueField = (label: string, value: string, onInput: (value: string) => void) => (
    <label key={label}>
      {label}
      <textarea
        rows={Math.min(value.split('\n').length + 1, 12)}
        required={isSecret}
        autofocus={edit.key !== undefined}
        autocomplete="off"
        autocapitalize="none"
        spellcheck={false}
        value={value}
        onKeyDown={submitOnEnter}
        onInput={({ currentTarget }) => onInput(currentTarget.value)}
      />
    </label>
  );
  return (
    <>
      <label>
        Applies to
        <select
          value={typed.at}
          disabled={edit.targets.length === 1}
          onChange={({ currentTarget }) => onChange({ at: Number(currentTarget.value) })}
        >
          {edit.targets.map(({ kind, label, name }, at) => (
            <option key={`${kind}/${name}`} value={at}>
              {label ?? `${kind}/${name}`}
            </option>
          ))}
        </select>
      </label>
      {edit.key === undefined && (
        <label>
          Key
          <input
            required
            autofocus
            autocapitalize="none"
            value={typed.key}
            onInput={({ currentTarget }) => onChange({ key: currentTarget.value })}
          />
        </label>
      )}
      {valueField('Value', typed.value, (value) => onChange({ value }))}
      {otherKeys.length > 0 && <p>The site's own secret replaces all keys of the shared one.</p>}
      {otherKeys.map((key) =>
        valueField(key, new Map(Object.entries(typed.others)).get(key) ?? '', (value) =>
          onChange({ others: { ...typed.others, [key]: value } }),
        ),
      )}
      {isSecret && <p class="muted">A secret's value cannot be read after it is saved.</p>}
    </>
  );
}

interface ReviewProps {
  readonly review: KeyReview;
  readonly onSaved: () => void;
  readonly onBack: () => void;
}

function Review({ review, onSaved, onBack }: ReviewProps) {
  const { change, preview, result, target } = review;
  const { attempt, error, isBusy } = useAttempt();
  const [isSaved, setSaved] = useState(false);
  // Each step removes the element that had the focus.
  const title = useRef<HTMLHeadingElement>(null);
  useLayoutEffect(() => title.current?.focus(), [isSaved]);
  const save = () =>
    attempt(async () => {
      await sendKeys(target, change, preview);
      onSaved();
      setSaved(true);
    });
  const isChanged = result.effect !== 'unchanged';
  const heading = isChanged ? 'Preview: nothing has been saved yet' : 'There is nothing to save';
  const effects = describeEffects(preview);
  const words = commandFor(target, change);
  const action = preview.harms.length > 0 ? 'Save anyway' : 'Save';
  return (
    <>
      <h3 ref={title} class="step" tabIndex={-1}>
        {isSaved ? 'Saved' : heading}
      </h3>
      {preview.harms.length > 0 && !isSaved && (
        <Notice health="bad" title="This change needs confirmation">
          {preview.harms.map(({ field, message }) => (
            <p key={field}>{message}</p>
          ))}
        </Notice>
      )}
      {isChanged && <pre class="key-changes">{describeKeys(review)}</pre>}
      {effects.map((line) => (
        <p key={line}>{line}</p>
      ))}
      {isChanged && effects.length === 0 && <p>Nothing restarts.</p>}
      {result.warning && <Notice health="warning" title={result.warning} />}
      <ErrorNotice error={error} />
      <div class="dialog-foot" aria-busy={isBusy}>
        {words && <Command words={words} />}
        {!isSaved && (
          <button type="button" onClick={onBack}>
            Back
          </button>
        )}
        <button
          type="button"
          class="primary"
          disabled={error?.code === 'changed_since_preview'}
          onClick={isSaved || !isChanged ? close : save}
        >
          {isSaved || !isChanged ? 'Done' : action}
        </button>
      </div>
    </>
  );
}

/** The old values are those of the preview, which may be newer than those on the page. */
function describeKeys({ change, result, target }: KeyReview): string {
  const spec = result.before?.spec as
    | Record<string, Record<string, string> | undefined>
    | undefined;
  const before = new Map(Object.entries(spec?.values ?? spec?.data ?? {}));
  const lines = Object.entries(change.keys).flatMap(([key, value]) => {
    if (target.kind === 'secret') return `${key} ${value === null ? 'is removed' : 'is set'}`;
    const old = before.has(key) ? [`- ${key}=${before.get(key)}`] : [];
    return value === null ? old : [...old, `+ ${key}=${value}`];
  });
  const note = result.effect === 'created' ? ' (newly declared)' : '';
  return [`${target.kind}/${target.name}${note}`, ...lines].join('\n');
}
