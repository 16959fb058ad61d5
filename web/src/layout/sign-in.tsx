/** The sign-in page, which asks for a token or for a new link from `tendril dashboard`. */
import { useState } from 'preact/hooks';
import { isProxied, signIn, signInError } from '../api/session.ts';
import { ErrorNotice, Notice } from '../components/states.tsx';

export function SignIn() {
  return (
    <main class="sign-in">
      <span class="logo" />
      <h1>Sign in to Tendril</h1>
      {signInError.value?.code === 'unauthenticated' && !isProxied.value ? (
        // The API's hint for this error is about the flags of the command line.
        <div role="alert">
          <Notice health="bad" title="This is not a complete token">
            Copy it again, from <code>tdl1.</code> to its last character.
          </Notice>
        </div>
      ) : (
        <ErrorNotice error={signInError.value} />
      )}
      {isProxied.value ? (
        <p>
          Run <code>tendril dashboard</code> and open the link that it prints.
        </p>
      ) : (
        <TokenForm />
      )}
    </main>
  );
}

function TokenForm() {
  const [token, setToken] = useState('');
  const submit = (event: Event): void => {
    event.preventDefault();
    void signIn(token.trim());
  };
  return (
    <form onSubmit={submit}>
      <label>
        Token
        <input
          type="password"
          autocomplete="off"
          required
          pattern="\s*[!-~]+\s*"
          placeholder="tdl1.…"
          value={token}
          onInput={({ currentTarget }) => setToken(currentTarget.value)}
        />
      </label>
      <button type="submit" class="primary">
        Sign in
      </button>
      <p class="muted">
        Create a token with <code>tendril token create</code>, or for a site with{' '}
        <code>tendril token for-site</code>. Or run <code>tendril dashboard</code>, which needs
        none.
      </p>
    </form>
  );
}
