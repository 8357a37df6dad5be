// What the tests make Thunderbird do, in its own process, through the components that its windows use.
// Put before each script of thunderbird.py. What gives a promise is done when that is kept; the rest may take its time.

const { MailServices } = ChromeUtils.importESModule("resource:///modules/MailServices.sys.mjs");
const folderFlag = Ci.nsMsgFolderFlags;

function server(key) {
  return MailServices.accounts.getIncomingServer(key);
}

// A folder of an account by its path of display names.
function folder(key, path) {
  let at = server(key).rootFolder;
  for (const name of path) {
    at = at.subFolders.find(child => child.name == name || child.localizedName == name);
    if (!at) {
      throw new Error(`no folder ${JSON.stringify(path)}: there are ${folders(key).map(JSON.stringify)}`);
    }
  }
  return at;
}

function folders(key, at = server(key).rootFolder, path = []) {
  return at.subFolders.flatMap(child => [[...path, child.name], ...folders(key, child, [...path, child.name])]);
}

function flagsOf(key, path) {
  const flags = folder(key, path).flags;
  return Object.keys(folderFlag).filter(name => flags & folderFlag[name]);
}

function messages(key, path) {
  return [...folder(key, path).messages].map(header => ({
    uid: header.messageKey,
    subject: header.mime2DecodedSubject,
    messageId: header.messageId,
    size: header.messageSize,
    read: header.isRead,
    flagged: header.isFlagged,
    keywords: header.getStringProperty("keywords").split(" ").filter(word => word),
    offline: Boolean(header.flags & Ci.nsMsgMessageFlags.Offline),
    token: header.storeToken,
  }));
}

// The file or folder of the profile in which a folder's messages are kept.
function storeOf(key, path) {
  return folder(key, path).filePath.path;
}

function unread(key, path) {
  return folder(key, path).getNumUnread(false);
}

function headers(at, uids) {
  return uids.map(uid => at.msgDatabase.getMsgHdrForKey(uid));
}

function failure(status) {
  const name = Object.keys(Cr).find(key => Cr[key] == status) ?? `0x${status.toString(16)}`;
  return new Error(`Thunderbird says ${name}`);
}

// Runs `action` with a listener of any kind that such actions take; ends when that is told of the end.
function heard(action) {
  return new Promise((resolve, reject) => {
    const end = status => (Components.isSuccessCode(status) ? resolve() : reject(failure(status)));
    action({
      QueryInterface: ChromeUtils.generateQI(["nsIUrlListener", "nsIMsgCopyServiceListener"]),
      OnStartRunningUrl() {},
      OnStopRunningUrl(_url, status) { end(status); },
      onStartCopy() {},
      onProgress() {},
      setMessageKey() {},
      getMessageId() { return null; },
      onStopCopy(status) { end(status); },
    });
  });
}

// Trusts a certificate authority, given as the base64 of its DER, for servers.
function trust(authority) {
  Cc["@mozilla.org/security/x509certdb;1"].getService(Ci.nsIX509CertDB).addCertFromBase64(authority, "C,,");
}

async function remember(origin, user, password) {
  const login = Cc["@mozilla.org/login-manager/loginInfo;1"].createInstance(Ci.nsILoginInfo);
  login.init(origin, null, origin, user, password, "", "");
  await Services.logins.addLoginAsync(login);
}

// As a click on a folder: selects it and takes what is new; that comes later.
function open(key, path) {
  folder(key, path).updateFolder(null);
}

// As "Get messages": what is new in the inbox, and counts for other folders.
function check(key) {
  server(key).getNewMessages(folder(key, ["INBOX"]), null, null);
}

// By POP3; ends when all is there.
function take(key) {
  return heard(listener => MailServices.pop3.GetNewMail(null, listener, folder(key, ["Inbox"]), server(key)));
}

function download(key, path) {
  return heard(listener => folder(key, path).downloadAllForOffline(listener, null));
}

function mark(key, path, uids, { read, flagged, tagged, untagged }) {
  const at = folder(key, path);
  const chosen = headers(at, uids);
  if (read !== undefined) {
    at.markMessagesRead(chosen, read);
  }
  if (flagged !== undefined) {
    at.markMessagesFlagged(chosen, flagged);
  }
  if (tagged !== undefined) {
    at.addKeywordsToMessages(chosen, tagged);
  }
  if (untagged !== undefined) {
    at.removeKeywordsFromMessages(chosen, untagged);
  }
}

// Moves or copies messages to a folder, which may be another account's.
function transfer(key, from, uids, toKey, to, move) {
  const source = folder(key, from);
  return heard(listener =>
    MailServices.copy.copyMessages(source, headers(source, uids), folder(toKey, to), move, listener, null, false));
}

// The UIDs of the messages in which the server finds `text`.
function search(key, path, attribute, text) {
  const session = Cc["@mozilla.org/messenger/searchSession;1"].createInstance(Ci.nsIMsgSearchSession);
  session.addScopeTerm(Ci.nsMsgSearchScope.onlineMail, folder(key, path));
  const term = session.createTerm();
  term.attrib = Ci.nsMsgSearchAttrib[attribute];
  term.op = Ci.nsMsgSearchOp.Contains;
  const value = term.value;
  value.attrib = term.attrib;
  value.str = text;
  term.value = value;
  term.booleanAnd = true;
  session.appendTerm(term);
  const found = [];
  return new Promise((resolve, reject) => {
    session.registerListener({
      QueryInterface: ChromeUtils.generateQI(["nsIMsgSearchNotify"]),
      onNewSearch() {},
      onSearchHit(header) { found.push(header.messageKey); },
      onSearchDone(status) { Components.isSuccessCode(status) ? resolve(found) : reject(failure(status)); },
    });
    session.search(null);
  });
}

// The folders of the next four are there, renamed or gone later.
function create(key, path) {
  folder(key, path.slice(0, -1)).createSubfolder(path.at(-1), null);
}

function rename(key, path, name) {
  folder(key, path).rename(name, null);
}

function removeFolder(key, path) {
  folder(key, path).deleteSelf(null);
}

// Into the trash, as the key Delete does.
function remove(key, path, uids) {
  const at = folder(key, path);
  return heard(listener => at.deleteMessages(headers(at, uids), null, false, false, listener, false));
}

function emptyTrash(key) {
  return heard(listener => folder(key, ["Trash"]).emptyTrash(listener));
}

// Sends as the compose window does, or keeps as a draft; ends when the copy is in its folder.
function compose(identityKey, { to, subject, text, attachment, draft }) {
  const identity = MailServices.accounts.getIdentity(identityKey);
  const fields = Cc["@mozilla.org/messengercompose/composefields;1"].createInstance(Ci.nsIMsgCompFields);
  fields.from = MailServices.headerParser.makeMimeHeader(
    [MailServices.headerParser.makeMailboxObject(identity.fullName, identity.email)]);
  fields.to = to;
  fields.subject = subject;
  if (attachment) {
    const file = Cc["@mozilla.org/file/local;1"].createInstance(Ci.nsIFile);
    file.initWithPath(attachment);
    const attached = Cc["@mozilla.org/messengercompose/attachment;1"].createInstance(Ci.nsIMsgAttachment);
    attached.name = file.leafName;
    attached.url = Services.io.newFileURI(file).spec;
    fields.addAttachment(attached);
  }
  const sender = Cc["@mozilla.org/messengercompose/send;1"].createInstance(Ci.nsIMsgSend);
  return new Promise((resolve, reject) => {
    const end = status => (Components.isSuccessCode(status) ? resolve() : reject(failure(status)));
    const listener = {
      QueryInterface: ChromeUtils.generateQI(["nsIMsgSendListener", "nsIMsgCopyServiceListener"]),
      onStartSending() {},
      onSendProgress() {},
      onStatus() {},
      onStopSending(_id, status) { if (!Components.isSuccessCode(status)) { end(status); } },
      onTransportSecurityError(_id, status) { end(status); },
      onGetDraftFolderURI() {},
      onSendNotPerformed() { reject(new Error("not sent")); },
      onStartCopy() {},
      onProgress() {},
      setMessageKey() {},
      getMessageId() { return null; },
      onStopCopy(status) { end(status); },
    };
    const mode = draft ? Ci.nsIMsgSend.nsMsgSaveAsDraft : Ci.nsIMsgSend.nsMsgDeliverNow;
    sender.createAndSendMessage(null, identity, null, fields, false, false, mode, null,
      "text/plain", text, null, null, listener, "", "", Ci.nsIMsgCompType.New).catch(reject);
  });
}

// The account setup dialog. The functions that take a step return false until that step is shown.

function openSetup() {
  const main = Services.wm.getMostRecentWindow("mail:3pane");
  return main.document.querySelector("account-hub-container")?.modal?.open ? null : main.openAccountHub();
}

function setupElement(selector) {
  const main = Services.wm.getMostRecentWindow("mail:3pane");
  return main.document.querySelector("account-hub-container")?.shadowRoot?.querySelector(selector);
}

function setupShows(step) {
  return Boolean(setupElement(`#${step}`)?.checkVisibility());
}

// Types values into the fields that the selectors name.
function fillSetup(step, values) {
  if (!setupShows(step) || !Object.keys(values).every(selector => setupElement(`#${step} ${selector}`))) {
    return false;
  }
  for (const [selector, value] of Object.entries(values)) {
    const field = setupElement(`#${step} ${selector}`);
    (field.querySelector("input") ?? field).setUserInput(value);
  }
  return true;
}

function continueSetup(step) {
  const button = setupElement("#emailFooter #forward");
  if (!setupShows(step) || button.disabled) {
    return false;
  }
  button.click();
  return true;
}

// The first IMAP account, with the host, port, TLS mode and username of each of its servers.
function imapAccount() {
  const account = MailServices.accounts.accounts.find(each => each.incomingServer.type == "imap");
  if (!account) {
    return null;
  }
  const incoming = account.incomingServer;
  const outgoing = MailServices.outgoingServer.getServerByIdentity(account.defaultIdentity).QueryInterface(Ci.nsISmtpServer);
  return {
    server: incoming.key,
    incoming: [incoming.hostname ?? incoming.hostName, incoming.port, incoming.socketType, incoming.username],
    outgoing: [outgoing.hostname, outgoing.port, outgoing.socketType, outgoing.username],
  };
}

// As "New Address Book" and "New Calendar" on the network. Returns the names that discovery finds.
async function subscribe(origin, user, password) {
  const login = Cc["@mozilla.org/login-manager/loginInfo;1"].createInstance(Ci.nsILoginInfo);
  login.init(origin, null, "Estafette", user, password, "", "");
  await Services.logins.addLoginAsync(login);
  const { CardDAVUtils } = ChromeUtils.importESModule("resource:///modules/CardDAVUtils.sys.mjs");
  const books = await CardDAVUtils.detectAddressBooks(user, password, origin);
  await books.find(book => book.name == "Contacts").create();
  const found = await calendars().provider.detection.detect(user, password, origin, false, [], {});
  const all = [...found].find(([provider]) => provider.type == "caldav")[1];
  for (const calendar of all) {
    calendar.setProperty("imip.identity.key", "id1");
    calendar.setProperty("cache.enabled", true);
    calendar.setProperty("refreshInterval", 0);
    calendars().manager.registerCalendar(calendar);
  }
  return [...books, ...all].map(one => one.name);
}

function calendars() {
  return ChromeUtils.importESModule("resource:///modules/calendar/calUtils.sys.mjs").cal;
}

function remoteCalendar(name = "Calendar") {
  return calendars().manager.getCalendars().find(one => one.type == "caldav" && one.name == name);
}

function remoteBook() {
  const { CardDAVDirectory } = ChromeUtils.importESModule("resource:///modules/CardDAVDirectory.sys.mjs");
  return CardDAVDirectory.forFile(MailServices.ab.directories.find(one => one.dirName == "Contacts").fileName);
}

function remoteEvents(name) {
  const filter = Ci.calICalendar.ITEM_FILTER_TYPE_EVENT;
  return remoteCalendar(name).getItemsAsArray(filter, 0, null, null);
}

// Starts a synchronization, and returns the names of the cards and the titles of the events so far.
async function synchronize() {
  await remoteBook().syncWithServer();
  remoteCalendar().refresh();
  return [...remoteBook().childCards.map(card => card.displayName), ...(await remoteEvents()).map(one => one.title)].sort();
}

function addContact(text) {
  const { VCardUtils } = ChromeUtils.importESModule("resource:///modules/VCardUtils.sys.mjs");
  remoteBook().addCard(VCardUtils.vCardToAbCard(text));
}

// Synchronizes a calendar, and returns its events by title.
async function agenda(name) {
  await remoteCalendar(name).wrappedJSObject.synchronize();
  const answers = event => event.getAttendees().map(one => [one.id.replace(/^mailto:|@.*/g, ""), one.participationStatus]);
  return Object.fromEntries((await remoteEvents(name)).map(event => [event.title, {
    hour: event.startDate.hour, status: event.status, answers: Object.fromEntries(answers(event)),
  }]));
}

// Gives the first account a further identity, and makes it that of the calendar.
function organizeAs(address) {
  const identity = MailServices.accounts.createIdentity();
  identity.email = address;
  identity.smtpServerKey = "smtp1";
  MailServices.accounts.getAccount("account1").addIdentity(identity);
  remoteCalendar().setProperty("imip.identity.key", identity.key);
}

// As "Send and Close" in the event dialog, which also gives Thunderbird the chance to send mail itself.
function transact(action, event, calendar, former = null) {
  const main = Services.wm.getMostRecentWindow("mail:3pane");
  return main.doTransaction(action, event, calendar, former, null, { responseMode: Ci.calIItipItem.AUTO });
}

// Thunderbird chooses the organizer.
function addEvent(text, name) {
  const { CalEvent } = ChromeUtils.importESModule("resource:///modules/CalEvent.sys.mjs");
  const event = new CalEvent(text);
  event.calendar = remoteCalendar(name);
  event.organizer = calendars().itip.createOrganizer(event.calendar);
  event.setProperty("X-MOZ-SEND-INVITATIONS", "TRUE");
  return transact("add", event, event.calendar);
}

async function eventTitled(title, name) {
  return (await remoteEvents(name)).find(one => one.title == title);
}

async function postpone(title, name) {
  const event = await eventTitled(title, name);
  const moved = event.clone();
  calendars().item.shiftOffset(moved, calendars().createDuration("PT1H"));
  await transact("modify", moved, event.calendar, event);
}

async function deleteEvent(title, name) {
  const event = await eventTitled(title, name);
  await transact("delete", event, event.calendar);
}

// As the dialog that invites attendees. Returns whether each period is tentative, and its hours.
function busyTimes(address, start, end) {
  const { freeBusyService, createDateTime } = calendars();
  const kinds = Ci.calIFreeBusyInterval;
  const periods = [];
  return new Promise(resolve => {
    freeBusyService.getFreeBusyIntervals(`mailto:${address}`, createDateTime(start), createDateTime(end), kinds.BUSY_ALL, {
      onResult(operation, found) {
        periods.push(...(found ?? []).map(({ freeBusyType, interval }) =>
          [Object.keys(kinds).find(key => kinds[key] == freeBusyType), interval.start.hour, interval.end.hour]));
        if (!operation.isPending) {
          resolve(periods.sort());
        }
      },
    });
  });
}

// Opens a message of the first inbox in a tab. Returns false if it has not arrived.
function read(subject) {
  const inbox = folder("server1", ["INBOX"]);
  const header = [...inbox.messages].find(one => one.mime2DecodedSubject == subject);
  if (!header) {
    inbox.updateFolder(null);
    return false;
  }
  const tabs = Services.wm.getMostRecentWindow("mail:3pane").document.getElementById("tabmail");
  tabs.closeOtherTabs(0);
  tabs.openTab("mailMessageTab", { messageURI: inbox.getUriForMsg(header), background: false });
  return true;
}

function messageWindow() {
  return Services.wm.getMostRecentWindow("mail:3pane").document.getElementById("tabmail").currentAboutMessage;
}

// The buttons of the invitation bar above the open message, which appear once Thunderbird has looked for the event.
function invitationButtons() {
  const bar = messageWindow()?.calImipBar;
  const buttons = bar?.itipItem ? bar.getButtons() : [];
  return buttons.filter(one => !one.hidden).map(one => one.id.replace(/^imip|Button$/g, ""));
}

// Ends when the server has taken the change. A refusal fails instead of opening an alert.
function press(button) {
  const { calImipBar, document } = messageWindow();
  const action = calImipBar.actionFunc;
  return new Promise((resolve, reject) => {
    const listening = listener => ({
      onOperationComplete(...outcome) {
        if (Components.isSuccessCode(outcome[1])) {
          listener.onOperationComplete(...outcome);
          resolve();
        } else {
          reject(failure(outcome[1]));
        }
      },
    });
    calImipBar.actionFunc = Object.assign((listener, ...rest) => action(listening(listener), ...rest), { method: action.method });
    document.getElementById(`imip${button}Button`).doCommand();
  });
}

// The ways to log in that Thunderbird takes from an autoconfig document, for receiving and for sending.
function autoconfigLogins(text) {
  const { JXON } = ChromeUtils.importESModule("resource:///modules/JXON.sys.mjs");
  const { readFromXML } = ChromeUtils.importESModule("resource:///modules/accountcreation/readFromXML.sys.mjs");
  const config = readFromXML(JXON.build(new DOMParser().parseFromString(text, "text/xml")), "test");
  return [config.incoming.auth, config.outgoing.auth];
}

// Makes an identity provider known for a host, as an add-on does.
function registerProvider(issuer, host) {
  const { OAuth2Providers } = ChromeUtils.importESModule("resource:///modules/OAuth2Providers.sys.mjs");
  const endpoints = { authorizationEndpoint: `${issuer}/auth`, tokenEndpoint: `${issuer}/token` };
  OAuth2Providers.registerProvider({ name: issuer, clientId: "app", ...endpoints }, [host], "openid email");
}
