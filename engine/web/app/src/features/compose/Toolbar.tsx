// The toolbar of the editor, and the choices that its buttons open.

import { useT, type Translate } from '@/i18n';
import { ALargeSmall, Ban, Baseline, Bold, ImagePlus, Italic, Link2, List } from 'lucide-react';
import { ListOrdered, Quote, RemoveFormatting, Strikethrough, Table } from 'lucide-react';
import { TextAlignCenter, TextAlignEnd, TextAlignJustify, TextAlignStart } from 'lucide-react';
import { Underline, type LucideIcon } from 'lucide-react';
import { useEffect, useReducer, useState, type KeyboardEvent, type ReactNode } from 'react';
import { IMAGE_WIDTHS, imageAt, setWidth } from './images';
import { HEADINGS, type Heading, type StrictSquire } from './squire';
import { createTable, isGrid, TABLE_EDITS, tableOf } from './tables';

/** The colours of text, which are sent as they are. Each is legible on white. */
const COLORS = {
  ...{ grey: '#667085', red: '#c62828', orange: '#b45309', green: '#15803d' },
  ...{ teal: '#0f766e', blue: '#1d4ed8', purple: '#7e22ce', pink: '#be185d' },
};
const FONT_SIZES = { small: '11px', normal: null, large: '18px', huge: '24px' };
const ALIGNMENTS = {
  left: TextAlignStart,
  center: TextAlignCenter,
  right: TextAlignEnd,
  justify: TextAlignJustify,
};

interface Choice {
  label: string;
  /** Is shown in place of the label. */
  sign?: ReactNode;
  isOn?: boolean;
  run: () => unknown;
}

function colors(editor: StrictSquire, t: Translate): Choice[] {
  const swatches = Object.entries(COLORS).map(([name, color]) => ({
    label: t(`mail-settings-color-${name}`),
    sign: <span style={{ color }} />,
    run: () => editor.setTextColor(color),
  }));
  const run = () => editor.setTextColor(null);
  return [{ label: t('compose-color-none'), sign: <Ban aria-hidden />, run }, ...swatches];
}

function sizes(editor: StrictSquire, t: Translate): Choice[] {
  const heading = (Object.keys(HEADINGS) as Heading[]).find((tag) => editor.hasFormat(tag));
  const current = editor.getFontInfo().fontSize ?? null;
  return [
    ...Object.entries(FONT_SIZES).map(([name, size]) => ({
      label: t(`compose-size-${name}`),
      isOn: !heading && size === current,
      run: () => (size ? editor : editor.setHeading()).setFontSize(size),
    })),
    ...(Object.keys(HEADINGS) as Heading[]).map((tag) => ({
      label: t(`compose-size-${tag}`),
      isOn: tag === heading,
      run: () => editor.setHeading(tag === heading ? undefined : tag),
    })),
  ];
}

function alignments(editor: StrictSquire, t: Translate): Choice[] {
  const current = editor.selectedBlocks()[0]?.style.textAlign || 'left';
  return Object.entries(ALIGNMENTS).map(([name, Icon]) => ({
    label: t(`compose-align-${name}`),
    sign: <Icon aria-hidden />,
    isOn: name === current,
    run: () => editor.setTextAlignment(name),
  }));
}

function tableEdits(editor: StrictSquire, t: Translate): Choice[] {
  const { cell } = editor;
  if (!cell) return [];
  return Object.entries(TABLE_EDITS)
    .filter(([name]) => name === 'remove' || isGrid(tableOf(cell)))
    .map(([name, edit]) => ({
      label: t(`compose-table-${name}`),
      run() {
        editor.saveUndoState();
        editor.placeCaret(edit(cell));
      },
    }));
}

function insertTable(editor: StrictSquire) {
  const table = createTable();
  editor.focus().saveUndoState().insertElement(table);
  // Without a line above it, nothing could be written before the table.
  if (!table.previousSibling) table.before(editor.createDefaultBlock());
  editor.placeCaret(table);
}

const PANELS = { size: sizes, color: colors, align: alignments, table: tableEdits };
type PanelName = keyof typeof PANELS;

/** Moves the focus among the buttons of a row. */
function onArrow({ key, currentTarget, target }: KeyboardEvent) {
  const buttons = [...currentTarget.querySelectorAll('button')];
  const step = { ArrowLeft: buttons.length - 1, ArrowRight: 1 }[key];
  if (step) buttons[(buttons.indexOf(target as HTMLButtonElement) + step) % buttons.length].focus();
}

function ChoiceButton(props: { choice: Choice; editor: StrictSquire; autoFocus?: boolean }) {
  const { label, sign, isOn, run } = props.choice;
  return (
    <button
      type="button"
      className={`button ghost small${sign ? ' icon-only' : ''}`}
      title={sign ? label : undefined}
      aria-label={sign ? label : undefined}
      aria-pressed={isOn}
      autoFocus={props.autoFocus}
      onMouseDown={(event) => event.preventDefault()}
      onClick={() => {
        props.editor.focus();
        run();
      }}
    >
      {sign ?? label}
    </button>
  );
}

/** Has the focus while it is shown, and closes when the editor or anything else takes it. */
function Panel(props: { name: PanelName; editor: StrictSquire; onClose: () => void }) {
  const { name, editor, onClose } = props;
  const t = useT();
  return (
    <div
      className="popover editor-palette"
      role="group"
      aria-label={t(`compose-${name}`)}
      onMouseDown={(event) => event.preventDefault()}
      onBlur={({ currentTarget, relatedTarget }) =>
        currentTarget.contains(relatedTarget) || onClose()
      }
      onKeyDown={(event) => {
        event.stopPropagation();
        if (event.key === 'Escape') (event.preventDefault(), editor.focus());
        else onArrow(event);
      }}
    >
      {PANELS[name](editor, t).map((choice, index) => (
        <ChoiceButton key={choice.label} choice={choice} editor={editor} autoFocus={index === 0} />
      ))}
    </div>
  );
}

/** Renders again whenever the selection moves, the text changes or an image has loaded. */
function useChanges(editor: StrictSquire) {
  const [, update] = useReducer((count: number) => count + 1, 0);
  useEffect(() => {
    const types = ['pathChange', 'cursor', 'select', 'input', 'load'];
    for (const type of types) editor.addEventListener(type, update);
    return () => types.forEach((type) => editor.removeEventListener(type, update));
  }, [editor]);
  return update;
}

/** Offers the sizes for the image at the selection. It is never enlarged beyond its own. */
export function ImageSizes({ editor }: { editor: StrictSquire }) {
  const t = useT();
  useChanges(editor);
  const image = imageAt(editor.getSelection());
  if (!image) return null;
  const original = image.naturalWidth;
  const smaller = Object.entries(IMAGE_WIDTHS).filter(([, width]) => !original || width < original);
  if (smaller.length === 0) return null;
  const widths = original ? [...smaller, ['original', original] as const] : smaller;
  const choices = widths.map(([name, width]) => ({
    label: t(`compose-image-${name}`),
    isOn: image.getAttribute('width') === String(width),
    run() {
      editor.saveUndoState();
      setWidth(image, width);
    },
  }));
  return (
    <div
      className="editor-sizes"
      role="group"
      aria-label={t('compose-image-size')}
      onKeyDown={onArrow}
    >
      <span className="muted" aria-hidden>
        {t('compose-image-size')}
      </span>
      {choices.map((choice) => (
        <ChoiceButton key={choice.label} choice={choice} editor={editor} />
      ))}
    </div>
  );
}

type Tool = [label: string, icon: LucideIcon, run: (() => unknown) | undefined, isOn?: boolean];
type Command =
  | 'bold'
  | 'italic'
  | 'underline'
  | 'strikethrough'
  | `remove${'Bold' | 'Italic' | 'Underline' | 'Strikethrough' | 'List'}`
  | `make${'Unordered' | 'Ordered'}List`
  | `${'increase' | 'decrease'}QuoteLevel`;

export function Toolbar(props: { editor: StrictSquire; onLink: () => void; onImage?: () => void }) {
  const { editor } = props;
  const t = useT();
  const [current, setCurrent] = useState(0);
  const [panel, setPanel] = useState<PanelName>();
  const update = useChanges(editor);
  const toggle = (
    label: string,
    icon: LucideIcon,
    tag: string,
    on: Command,
    off: Command,
  ): Tool => {
    const isOn = editor.hasFormat(tag);
    return [label, icon, () => editor[isOn ? off : on](), isOn];
  };
  const opener = (name: PanelName, icon: LucideIcon): Tool => {
    const isOpen = panel === name;
    return [t(`compose-${name}`), icon, () => (isOpen ? editor.focus() : setPanel(name)), isOpen];
  };
  const tools: Tool[] = [
    toggle(t('compose-bold'), Bold, 'B', 'bold', 'removeBold'),
    toggle(t('compose-italic'), Italic, 'I', 'italic', 'removeItalic'),
    toggle(t('compose-underline'), Underline, 'U', 'underline', 'removeUnderline'),
    toggle(t('compose-strike'), Strikethrough, 'S', 'strikethrough', 'removeStrikethrough'),
    opener('size', ALargeSmall),
    opener('color', Baseline),
    opener('align', TextAlignStart),
    toggle(t('compose-bullets'), List, 'UL', 'makeUnorderedList', 'removeList'),
    toggle(t('compose-numbers'), ListOrdered, 'OL', 'makeOrderedList', 'removeList'),
    toggle(t('compose-quote'), Quote, 'BLOCKQUOTE', 'increaseQuoteLevel', 'decreaseQuoteLevel'),
    [t('compose-link'), Link2, props.onLink],
    [t('compose-image'), ImagePlus, props.onImage],
    editor.cell
      ? opener('table', Table)
      : [t('compose-table-insert'), Table, () => insertTable(editor)],
    [t('compose-clear'), RemoveFormatting, () => editor.removeAllFormatting()],
  ];
  const shown = tools.filter(([, , run]) => run);
  return (
    <div
      className="editor-tools"
      role="toolbar"
      aria-label={t('compose-format')}
      onKeyDown={onArrow}
    >
      {shown.map(([label, Icon, run, isOn], index) => (
        <button
          key={label}
          type="button"
          className="button ghost small icon-only"
          title={label}
          aria-label={label}
          aria-pressed={isOn}
          tabIndex={index === current ? 0 : -1}
          onFocus={() => setCurrent(index)}
          onMouseDown={(event) => event.preventDefault()}
          onClick={() => (run?.(), update())}
        >
          <Icon aria-hidden />
        </button>
      ))}
      {panel && (
        <Panel
          key={panel}
          name={panel}
          editor={editor}
          onClose={() => setPanel((open) => (open === panel ? undefined : open))}
        />
      )}
    </div>
  );
}
