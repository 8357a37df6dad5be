// Installs the service worker, which the offline copy and push notifications both need.

/** Installs the worker of the server's release, and waits until it has the pages. */
export async function installWorker() {
  const registration = await navigator.serviceWorker.register('/worker.js');
  if (!registration.installing) await registration.update();
  const worker = registration.installing ?? registration.waiting ?? registration.active;
  while (worker?.state !== 'activated') {
    if (!worker || worker.state === 'redundant') throw new Error('The pages could not be stored.');
    await new Promise((resolve) => worker.addEventListener('statechange', resolve, { once: true }));
  }
  return registration;
}
