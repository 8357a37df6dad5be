import { expect, test } from 'vitest';
import { fillSignature } from './domainSignature';

const ANN = { name: 'Ann', address: 'ann@example.org', writer: '', signature: '' };

test('a line is left out only if all its placeholders are empty', () => {
  const text = '{name} {writer}\nWritten by {writer}\n\n{signature}\nwww.{domain}';
  expect(fillSignature({ text, isHtml: false }, ANN)).toBe(
    '<div>Ann </div><div><br></div><div>www.example.org</div>',
  );
  const html = '<p><b>By {writer}</b><br>{address}</p>';
  expect(fillSignature({ text: html, isHtml: true }, ANN)).toBe('<p><b></b>ann@example.org</p>');
});

test('no empty line follows an own signature', () => {
  const values = { ...ANN, signature: '<div>Buyer</div>' };
  expect(fillSignature({ text: '{signature}<br>Acme', isHtml: true }, values)).toBe(
    '<div>Buyer</div>Acme',
  );
});

test('values are escaped, and are not filled again', () => {
  const values = { ...ANN, name: 'R&D "<b>" {address} $&', signature: '<i>{name}</i>' };
  expect(fillSignature({ text: '{name}<br>{signature}', isHtml: true }, values)).toBe(
    'R&#38;D &#34;&#60;b&#62;&#34; {address} $&#38;<br><i>{name}</i>',
  );
});
