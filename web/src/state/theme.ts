/** The light or dark theme, which follows the system setting until the user chooses one. */
import { effect, signal } from '@preact/signals';

const KEY = 'tendril-theme';

export const isDark = signal(false);

export function applyTheme(): void {
  const system = matchMedia('(prefers-color-scheme: dark)');
  const read = (): void => {
    const chosen = localStorage.getItem(KEY);
    isDark.value = chosen === null ? system.matches : chosen === 'dark';
  };
  system.addEventListener('change', read);
  read();
  effect(() => {
    document.documentElement.dataset.theme = isDark.value ? 'dark' : 'light';
  });
}

export function toggleTheme(): void {
  isDark.value = !isDark.value;
  localStorage.setItem(KEY, isDark.value ? 'dark' : 'light');
}
