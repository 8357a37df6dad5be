// The objects of RFC 8620 and RFC 8621, as far as the pages read them.

export interface Address {
  name: string | null;
  email: string;
}

export type MailboxRole = 'inbox' | 'archive' | 'drafts' | 'junk' | 'sent' | 'trash';

type MailboxRight =
  | `may${'Read' | 'Add' | 'Remove'}Items`
  | `may${'SetSeen' | 'SetKeywords' | 'CreateChild' | 'Rename' | 'Delete'}`;

export interface Mailbox {
  id: string;
  name: string;
  parentId: string | null;
  role: MailboxRole | null;
  sortOrder: number;
  totalEmails: number;
  unreadEmails: number;
  totalThreads: number;
  unreadThreads: number;
  isSubscribed: boolean;
  myRights: Record<MailboxRight, boolean>;
}

export interface BodyPart {
  partId: string;
  blobId: string;
  size: number;
  name: string | null;
  type: string;
  charset: string | null;
  disposition: string | null;
  cid: string | null;
  location?: string | null;
}

interface BodyValue {
  value: string;
  isEncodingProblem: boolean;
  isTruncated: boolean;
}

/** A response has only the properties that the request names. */
export interface Email {
  id: string;
  blobId: string;
  threadId: string;
  mailboxIds: Record<string, true>;
  keywords: Record<string, true>;
  size: number;
  receivedAt: string;
  messageId: string[] | null;
  inReplyTo: string[] | null;
  references: string[] | null;
  sender: Address[] | null;
  from: Address[] | null;
  to: Address[] | null;
  cc: Address[] | null;
  bcc: Address[] | null;
  replyTo: Address[] | null;
  subject: string | null;
  sentAt: string | null;
  hasAttachment: boolean;
  preview: string;
  bodyValues: Record<string, BodyValue>;
  textBody: BodyPart[];
  htmlBody: BodyPart[];
  attachments: BodyPart[];
}

export interface GetResponse<T> {
  state: string;
  list: T[];
  notFound: string[];
}

export interface QueryResponse {
  queryState: string;
  ids: string[];
  position: number;
  total?: number;
}

export interface SetError {
  type: string;
  description?: string;
  [more: string]: unknown;
}

export interface SetResponse<T = { id: string }> {
  oldState: string;
  newState: string;
  created: Record<string, T> | null;
  updated: Record<string, Partial<T> | null> | null;
  destroyed: string[] | null;
  notCreated: Record<string, SetError> | null;
  notUpdated: Record<string, SetError> | null;
  notDestroyed: Record<string, SetError> | null;
}
