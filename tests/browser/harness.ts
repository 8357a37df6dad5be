// A real server and a real browser for one file of tests.

import { ImapFlow } from 'imapflow';
import { rmSync } from 'node:fs';
import nodemailer, { type SendMailOptions } from 'nodemailer';
import { chromium, firefox, type Browser, type Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { screenshot, watch } from './checks';
import { isOwn } from './conditions';
import { startNodes, waitFor, type Login, type Node, type ServerOptions } from './server';

export { axe, fakeClock, overflow, screenshot, settled } from './checks';
export { waitFor, type Login } from './server';
export type { Page };

export type Role = 'operator' | 'administrator' | 'owner';

export interface View {
  language?: string;
  dark?: boolean;
  /** 360 pixels wide. */
  phone?: boolean;
}

const PASSWORD = 'violet tractor on the moon 7';
const ACTION_MS = 20_000;

const schemeOf = ({ dark }: View) => (dark ? 'dark' : 'light');
const viewportOf = ({ phone }: View) =>
  phone ? { width: 360, height: 740 } : { width: 1280, height: 800 };

/** Gives an open page the theme and the width of a view. */
export async function changeView(page: Page, view: View) {
  await page.emulateMedia({ colorScheme: schemeOf(view) });
  await page.setViewportSize(viewportOf(view));
}

type Preferences = Record<string, string | number | boolean>;

const LAUNCHERS = {
  // Debian packages: chromium-headless-shell fonts-inter
  chromium: () =>
    chromium.launch({
      executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium-headless-shell',
      // With `ignoreHTTPSErrors` alone, each handshake fails first and restarts the most urgent
      // request. Chromium gives up on a style sheet that is restarted too often.
      args: ['--ignore-certificate-errors'],
    }),
  // This channel drives an unmodified Firefox, by WebDriver BiDi. From 1.65 on, Playwright needs a
  // command that Firefox ESR 153 lacks.
  // Debian packages: firefox-esr
  firefox: (firefoxUserPrefs?: Preferences) =>
    firefox.launch({
      firefoxUserPrefs,
      channel: 'moz-firefox',
      executablePath: process.env.FIREFOX ?? '/usr/bin/firefox-esr',
    }),
};
type Engine = keyof typeof LAUNCHERS;

/** Fills in the sign-in form of a page, and waits for the first screen. */
export async function signIn(page: Page, { username, password }: Login) {
  // In Firefox, `fill` sets the value in a way that React does not see.
  const isChromium = page.context().browser()?.browserType().name() === 'chromium';
  const enter = isChromium ? 'fill' : 'pressSequentially';
  await page.locator('[name=username]')[enter](username);
  await page.locator('[name=password]')[enter](password);
  await page.locator('[type=submit]').click();
  await page.locator('.app h1').waitFor();
}

export class Site {
  readonly nodes: Node[] = [];
  /** What the browser has logged as errors. A test fails if any remain at its end. */
  readonly problems: string[] = [];
  browser!: Browser;
  private logins = new Map<Role, Login>();

  constructor(readonly engine: Engine) {}

  /** The first node that runs. */
  get node() {
    return this.nodes.find((node) => node.runs) ?? this.nodes[0];
  }

  get url() {
    return this.node.url;
  }

  get domain() {
    return this.nodes[0].ready.demo.domain;
  }

  /** The demo's mailbox owners. The role `owner` is the first. */
  get accounts() {
    return this.nodes[0].ready.demo.accounts;
  }

  api: Node['api'] = (method, path, body) => this.node.api(method, path, body);
  cli: Node['cli'] = (...args) => this.node.cli(...args);

  /** Creates an account with a password. `more` goes into the request. */
  async createAccount(address: string, more: object = {}): Promise<Required<Login>> {
    await this.api('POST', '/accounts', { address, password: PASSWORD, ...more });
    const { username } = await this.api<Login>('GET', `/accounts/${address}`);
    return { username, address, password: PASSWORD };
  }

  /** The login of a role, which is created when it is first needed. */
  async login(role: Role): Promise<Login> {
    if (role === 'owner') return this.accounts[0];
    if (role === 'operator' && !this.logins.has(role)) {
      await this.api('POST', '/operators', { username: 'tester', password: PASSWORD });
      this.logins.set(role, { username: 'tester', password: PASSWORD });
    } else if (!this.logins.has(role)) {
      this.logins.set(
        role,
        await this.createAccount(`manager@${this.domain}`, { role: 'domain-administrator' }),
      );
    }
    return this.logins.get(role) as Login;
  }

  /** Opens a path in a browser profile of its own, without signing in. */
  async open(path: string, view: View = {}): Promise<Page> {
    const context = await this.browser.newContext({
      baseURL: this.url,
      ignoreHTTPSErrors: true,
      locale: { en: 'en-GB', fr: 'fr-FR' }[view.language ?? 'en'] ?? view.language,
      timezoneId: 'Europe/Paris',
      viewport: viewportOf(view),
      // Firefox has neither these emulations nor these permissions.
      ...(this.engine === 'chromium' && {
        colorScheme: schemeOf(view),
        reducedMotion: 'reduce',
        permissions: ['clipboard-read', 'clipboard-write'],
      }),
    });
    context.setDefaultTimeout(ACTION_MS);
    const page = await context.newPage();
    watch(page, this.problems);
    await page.goto(path);
    return page;
  }

  /** Signs in through the form, and arrives at `path`. */
  async signIn(who: Role | Login, path = '/', view: View = {}): Promise<Page> {
    const { username, password } = typeof who === 'string' ? await this.login(who) : who;
    const page = await this.open(`/sign-in?next=${encodeURIComponent(path)}`, view);
    await signIn(page, { username, password });
    return page;
  }

  /** Sends a message from outside, or with `login` through submission. */
  async send(mail: SendMailOptions, login?: Login) {
    const transport = nodemailer.createTransport({
      host: '127.0.0.1',
      port: this.node.port(login ? 'submissions' : 'smtp'),
      name: 'client.example.net',
      secure: Boolean(login),
      auth: login && { user: login.username, pass: login.password },
      tls: { rejectUnauthorized: false },
    });
    return transport.sendMail({
      from: login?.address ?? 'sender@example.net',
      text: 'Hello.',
      ...mail,
    });
  }

  /** Reads a folder over IMAP. */
  async messages({ username, password }: Login, folder = 'INBOX') {
    const client = new ImapFlow({
      host: '127.0.0.1',
      port: this.node.port('imaps'),
      secure: true,
      auth: { user: username, pass: password },
      tls: { rejectUnauthorized: false },
      logger: false,
    });
    try {
      await client.connect();
      const { exists } = await client.mailboxOpen(folder, { readOnly: true });
      const all = exists
        ? await client.fetchAll('1:*', { envelope: true, source: true, flags: true })
        : [];
      // A background message in any other folder is a fault, which the test should see.
      const own = all.filter((m) => folder !== 'INBOX' || isOwn(m.envelope?.subject ?? ''));
      return own.map((m) => ({
        subject: m.envelope?.subject ?? '',
        source: String(m.source),
        flags: [...(m.flags ?? [])],
      }));
    } finally {
      client.close();
    }
  }

  /** Waits for a message whose subject contains a text. */
  received(login: Login, subject: string, folder = 'INBOX') {
    return waitFor(`the message "${subject}"`, async () =>
      (await this.messages(login, folder)).find((message) => message.subject.includes(subject)),
    );
  }
}

/** Starts a server and a browser for the tests of this file or `describe` block. `preferences` are Firefox's. */
export function useSite(
  options: ServerOptions = {},
  engine: Engine = 'chromium',
  preferences?: Preferences,
): Site {
  const site = new Site(engine);
  beforeAll(async () => {
    await startNodes(site.nodes, {
      nodes: Number(process.env.ESTAFETTE_TEST_NODES ?? 1),
      ...options,
    });
    site.browser = await LAUNCHERS[engine](preferences);
  });
  afterEach(async ({ task }) => {
    for (const [index, context] of site.browser.contexts().entries()) {
      const [page] = context.pages();
      if (page && task.result?.state === 'fail') {
        const name = `failed-${task.name.replace(/\W+/g, '-').slice(0, 40)}-${index}`;
        await screenshot(page, name, { wait: false }).catch(() => undefined);
      }
      await context.close();
    }
    expect(site.problems.splice(0)).toEqual([]);
  });
  afterAll(async () => {
    await Promise.all(site.nodes.map((node) => node.kill()));
    await site.browser?.close();
    for (const node of site.nodes) {
      const log = node.log();
      rmSync(node.folder, { recursive: true });
      expect(log).not.toContain('panicked');
    }
  });
  return site;
}
