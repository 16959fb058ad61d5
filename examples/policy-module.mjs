// A scheduler of your own: tendril up --policy-module examples/policy-module.mjs
// It prefers nodes with solar power, and keeps services off nodes that run on a battery.
// docs/how-to/scheduling.md describes the arguments.

const POWER_SCORES = { solar: 2, grid: 1, battery: 0 };

export default function score(service, candidates) {
  const scores = {};
  for (const { name, labels } of candidates) {
    const power = labels.power ?? 'grid';
    // A candidate without a score is excluded.
    if (power === 'battery' && service.labels.critical !== 'yes') continue;
    scores[name] = POWER_SCORES[power] ?? POWER_SCORES.grid;
  }
  return scores;
}
