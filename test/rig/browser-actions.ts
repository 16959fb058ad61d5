/** What a user does in the dialogs of the dashboard. */
import type { Locator, Page } from 'playwright-core';

/** Opens the dialog of an action with the keyboard. */
export async function openDialog(page: Page, button: string): Promise<Locator> {
  await page.getByRole('button', { name: button, exact: true }).press('Enter');
  const dialog = page.getByRole('dialog');
  await dialog.waitFor();
  return dialog;
}

export function pressButton(within: Locator, name: string): Promise<void> {
  return within.getByRole('button', { name, exact: true }).press('Enter');
}

export async function commandIn(within: Locator | Page): Promise<string> {
  return (await within.locator('.command code').textContent()) ?? '';
}

/** Confirms the action of the open dialog, and returns its command. */
export async function confirmAction(dialog: Locator): Promise<string> {
  const command = await commandIn(dialog);
  await dialog.locator('button[type=submit]').press('Enter');
  await dialog.waitFor({ state: 'detached' });
  return command;
}

/** Types a manifest into the open dialog, and asks for the preview. */
export async function previewManifest(dialog: Locator, text: string): Promise<void> {
  await dialog.getByLabel('Text').fill(text);
  await pressButton(dialog, 'Preview');
}

/** The rows of a table that contain all these texts. */
export function rowsWith(page: Page, table: string, ...texts: (string | RegExp)[]): Locator {
  const rows = page.getByRole('table', { name: table, exact: true }).locator('tbody tr');
  return texts.reduce((found, hasText) => found.filter({ hasText }), rows);
}
