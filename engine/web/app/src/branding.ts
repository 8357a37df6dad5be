// The brand of the provider or the customer, which the server has written into the start page.

function readBranding() {
  const meta = document.querySelector<HTMLMetaElement>('meta[name=application-name]');
  const { logo, help } = meta?.dataset ?? {};
  return { name: meta?.content ?? 'Estafette', logo: logo || null, help_url: help || null };
}

/** The brand stays the same until the page loads again, as it does after each sign-in. */
export const useBranding = readBranding;

/** The title of the window for a screen. */
export const windowTitle = (screen: string) => `${screen} · ${readBranding().name}`;
