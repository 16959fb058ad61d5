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

export function editorIn(dialog: Locator): Locator {
  return dialog.getByRole('textbox', { name: 'Manifest' });
}

/** Copies the text, because the editor draws only the lines near the visible ones. */
export async function readManifest(dialog: Locator): Promise<string> {
  await dialog.page().context().grantPermissions(['clipboard-read']);
  await editorIn(dialog).press('Control+a');
  await editorIn(dialog).press('Control+c');
  return dialog.page().evaluate('navigator.clipboard.readText()');
}

export async function pasteManifest(dialog: Locator, text: string): Promise<void> {
  await dialog.page().context().grantPermissions(['clipboard-write']);
  await editorIn(dialog).press('Control+a');
  await dialog.page().evaluate(`navigator.clipboard.writeText(${JSON.stringify(text)})`);
  await editorIn(dialog).press('Control+v');
}

/** Pastes a manifest into the open dialog, and asks for the preview. */
export async function previewManifest(dialog: Locator, text: string): Promise<void> {
  await pasteManifest(dialog, text);
  await pressButton(dialog, 'Preview');
}

/** The rows of a table that contain all these texts. */
export function rowsWith(page: Page, table: string, ...texts: (string | RegExp)[]): Locator {
  const rows = page.getByRole('table', { name: table, exact: true }).locator('tbody tr');
  return texts.reduce((found, hasText) => found.filter({ hasText }), rows);
}
