/** What `tendril status` says about single services. */
import type { ServiceView, StatusView } from './views.ts';

export function noticesOf(services: readonly ServiceView[]): StatusView['notices'] {
  const notices = services.flatMap(({ awaits, halted, name, silence, stop }) =>
    [halted && `the rollout is halted: ${halted}`, awaits, silence, stop].flatMap((text) =>
      text ? { service: name, text } : [],
    ),
  );
  return notices.length > 0 ? notices : undefined;
}
