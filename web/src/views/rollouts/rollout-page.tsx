/** The address of a rollout shows the page of its application or service. */
import { applications, services } from '../../state/live.ts';
import { query } from '../../state/router.ts';
import { ApplicationPage } from '../applications/application-page.tsx';
import { ServicePage } from '../services/service-page.tsx';

export function RolloutPage({ name }: { readonly name: string }) {
  const isApplication =
    query.value.get('kind') !== 'Service' && applications.value.some((one) => one.name === name);
  const application = isApplication
    ? name
    : services.value.find((one) => one.name === name)?.application;
  return application ? <ApplicationPage name={application} /> : <ServicePage name={name} />;
}
