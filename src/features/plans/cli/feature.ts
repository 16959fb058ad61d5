import type { CliFeature } from '../../../cli/feature.ts';

export const planCli: CliFeature = {
  commands: [
    {
      name: 'plan',
      group: 'Deploy:',
      summary: 'predict what apply or a failure would do at each site',
      load: () => import('./plan.ts'),
    },
  ],
};
