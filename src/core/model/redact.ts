/**
 * Hides the secret of a token and the password of a URL. Tendril logs neither on purpose, but the
 * error of a library or the stack trace of a crash may quote one.
 */
export function redact(text: string): string {
  return text
    .replace(/(tdl1\.[0-9a-f]{64}\.[a-z0-9]+\.)[\w-]+/g, '$1***')
    .replace(/(:\/\/[^\s/:@]*:)[^\s/]+@/g, '$1***@');
}
