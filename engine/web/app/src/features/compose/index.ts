// What the other screens use of writing. The composer itself loads when it is first needed.

export { colleagueOf, isOwnDraft } from './authors';
export { DeliveryStatus } from './DeliveryStatus';
export { ComposeHost } from './Host';
export { cancelBeforeDeleting, isAnyPending } from './pending';
export { ReplySlot } from './ReplySlot';
export { compose, type ComposeRequest } from './requests';
export { Scheduled } from './Scheduled';
export * from './settings';
