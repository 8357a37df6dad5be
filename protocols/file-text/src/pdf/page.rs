//! The text of a page, in the order in which it is drawn (ISO 32000-1 §9.4).
//!
//! A page has glyphs at positions, and need not have spaces. The distance from the end of one glyph to the
//! start of the next therefore decides what stands between them.

use super::font::{Font, Fonts};
use super::words::NARROW_GAP;
use super::{array, dictionary, number};
use crate::UNPACKED_MAX_BYTES;
use lopdf::content::{Content, Operation};
use lopdf::{Dictionary, Document, Object, ObjectId, decode_text_string};
use std::rc::Rc;

/// The distances along a line, in ems, from which a gap is narrow and wide. Kerning stays below the first.
const NARROW_GAP_EMS: f32 = 0.17;
const WIDE_GAP_EMS: f32 = 0.8;
/// The distance across a line from which a glyph is on another, in ems. Superscripts stay below it.
const LINE_GAP_EMS: f32 = 0.6;
/// The most forms inside each other, and the most that a page draws.
const FORM_DEPTH_MAX: usize = 8;
const FORMS_MAX: usize = 4096;
/// The most graphics states that are saved at once.
const SAVED_MAX: usize = 256;

/// An affine transformation, as in §8.3.4.
#[derive(Clone, Copy)]
struct Matrix([f32; 6]);

impl Default for Matrix {
    fn default() -> Matrix {
        Matrix::shift(0.0, 0.0)
    }
}

impl Matrix {
    fn shift(x: f32, y: f32) -> Matrix {
        Matrix([1.0, 0.0, 0.0, 1.0, x, y])
    }

    fn apply(self, x: f32, y: f32) -> (f32, f32) {
        let [a, b, c, d, e, f] = self.0;
        (a * x + c * y + e, b * x + d * y + f)
    }

    /// This transformation followed by `next`.
    fn then(self, next: Matrix) -> Matrix {
        let [a, b, c, d, e, f] = self.0;
        let [p, q, r, s, ..] = next.0;
        let (x, y) = next.apply(e, f);
        Matrix([a * p + b * r, a * q + b * s, c * p + d * r, c * q + d * s, x, y])
    }

    /// The point that is mapped to (x, y). It is not finite if there is none.
    fn revert(self, (x, y): (f32, f32)) -> (f32, f32) {
        let [a, b, c, d, e, f] = self.0;
        let determinant = a * d - b * c;
        ((d * (x - e) - c * (y - f)) / determinant, (a * (y - f) - b * (x - e)) / determinant)
    }
}

/// The parts of the graphics state that place text. Distances are in units of text space.
#[derive(Clone, Default)]
struct State<'a> {
    transform: Matrix,
    font: Option<Rc<Font<'a>>>,
    size: f32,
    character_spacing: f32,
    word_spacing: f32,
    leading: f32,
    /// The horizontal scaling in percent, if it has been set.
    scaling: Option<f32>,
}

impl State<'_> {
    fn scale(&self) -> f32 {
        self.scaling.map_or(1.0, |percent| percent / 100.0)
    }
}

struct Interpreter<'a, 'f> {
    document: &'a Document,
    fonts: &'f mut Fonts<'a>,
    state: State<'a>,
    /// The start of the current line, and the place of the next glyph.
    line: Matrix,
    pen: Matrix,
    /// The place on the page at which the previous glyph ended.
    end: Option<(f32, f32)>,
    /// The rest of the text that stands for the glyphs of the current marked content (§14.9.4).
    replacement: Option<String>,
    forms_left: usize,
    text: String,
}

pub(super) fn text_of<'a>(document: &'a Document, page: ObjectId, fonts: &mut Fonts<'a>) -> String {
    let (own, inherited) = document.get_page_resources(page).unwrap_or_default();
    let resources = own.or_else(|| document.get_dictionary(*inherited.first()?).ok());
    let Some(resources) = resources else { return String::new() };
    let mut interpreter = Interpreter {
        document,
        fonts,
        state: State::default(),
        line: Matrix::default(),
        pen: Matrix::default(),
        end: None,
        replacement: None,
        forms_left: FORMS_MAX,
        text: String::new(),
    };
    let content = document.get_page_content_with_limit(page, UNPACKED_MAX_BYTES).unwrap_or_default();
    interpreter.run(&content, resources, 0);
    interpreter.text
}

impl<'a> Interpreter<'a, '_> {
    fn run(&mut self, content: &[u8], resources: &'a Dictionary, depth: usize) {
        let mut saved = Vec::new();
        for Operation { operator, operands } in Content::decode_iter(content).map_while(Result::ok) {
            match (operator.as_str(), operands.as_slice()) {
                ("q", _) if saved.len() < SAVED_MAX => saved.push(self.state.clone()),
                ("Q", _) => self.state = saved.pop().unwrap_or_else(|| self.state.clone()),
                ("Tf", [Object::Name(name), size]) => {
                    self.state.font = self.fonts.get(self.document, resources, name);
                    self.state.size = size.as_float().unwrap_or(0.0);
                }
                ("Tj", [string]) => self.show(string),
                ("TJ", [Object::Array(items)]) => items.iter().for_each(|item| self.show(item)),
                ("'" | "\"", [.., string]) => {
                    self.move_line(0.0, -self.state.leading);
                    self.show(string);
                }
                ("BDC", [_, Object::Dictionary(properties)]) => {
                    self.replacement = properties.get(b"ActualText").and_then(decode_text_string).ok();
                }
                ("EMC", _) => self.replacement = None,
                ("Do", [Object::Name(name)]) if depth < FORM_DEPTH_MAX => {
                    self.draw_form(resources, name, depth)
                }
                (operator, operands) => {
                    let numbers: Vec<f32> = operands.iter().filter_map(|one| one.as_float().ok()).collect();
                    self.place(operator, &numbers);
                }
            }
        }
    }

    /// Executes an operator whose operands are numbers.
    fn place(&mut self, operator: &str, numbers: &[f32]) {
        match (operator, numbers) {
            ("cm", &[a, b, c, d, e, f]) => {
                self.state.transform = Matrix([a, b, c, d, e, f]).then(self.state.transform);
            }
            ("BT", _) => self.start_line(Matrix::default()),
            ("Tm", &[a, b, c, d, e, f]) => self.start_line(Matrix([a, b, c, d, e, f])),
            ("Td", &[x, y]) => self.move_line(x, y),
            ("TD", &[x, y]) => {
                self.state.leading = -y;
                self.move_line(x, y);
            }
            ("T*", _) => self.move_line(0.0, -self.state.leading),
            ("TL", &[leading]) => self.state.leading = leading,
            ("Tc", &[spacing]) => self.state.character_spacing = spacing,
            ("Tw", &[spacing]) => self.state.word_spacing = spacing,
            ("Tz", &[percent]) => self.state.scaling = Some(percent),
            _ => {}
        }
    }

    fn start_line(&mut self, at: Matrix) {
        self.line = at;
        self.pen = at;
    }

    fn move_line(&mut self, x: f32, y: f32) {
        self.start_line(Matrix::shift(x, y).then(self.line));
    }

    fn advance(&mut self, distance: f32) {
        self.pen = Matrix::shift(distance * self.state.scale(), 0.0).then(self.pen);
    }

    /// Draws a string, or moves back by a number of thousandths of an em.
    fn show(&mut self, item: &Object) {
        let Ok(codes) = item.as_str() else {
            return self.advance(item.as_float().unwrap_or(0.0) / -1000.0 * self.state.size);
        };
        let Some(font) = self.state.font.clone() else { return };
        for code in codes.chunks(font.code_bytes) {
            self.separate();
            let characters = self.replacement.as_mut().map_or_else(|| font.text(code), std::mem::take);
            self.text.push_str(&characters);
            self.advance(font.width(code) * self.state.size);
            self.end = Some(self.pen.then(self.state.transform).apply(0.0, 0.0));
            let word_spacing = if code == b" " { self.state.word_spacing } else { 0.0 };
            self.advance(self.state.character_spacing + word_spacing);
        }
    }

    /// Adds what stands between the previous glyph and one at the pen.
    fn separate(&mut self) {
        let Some(end) = self.end else { return };
        let (x, y) = self.pen.then(self.state.transform).revert(end);
        let along = -x / (self.state.size * self.state.scale());
        let across = y / self.state.size;
        if across.abs() > LINE_GAP_EMS {
            self.text.push('\n');
        } else if along.abs() > WIDE_GAP_EMS {
            self.text.push(' ');
        } else if along > NARROW_GAP_EMS {
            self.text.push(NARROW_GAP);
        }
    }

    /// Draws a form XObject (§8.10).
    fn draw_form(&mut self, resources: &'a Dictionary, name: &[u8], depth: usize) {
        let document = self.document;
        let object =
            dictionary(document, resources, b"XObject").and_then(|all| all.get_deref(name, document).ok());
        let Some(Object::Stream(form)) = object else { return };
        let is_form = form.dict.get(b"Subtype").and_then(Object::as_name).is_ok_and(|kind| kind == b"Form");
        if !is_form || self.forms_left == 0 {
            return;
        }
        self.forms_left -= 1;
        let outer = self.state.clone();
        let matrix = array(document, &form.dict, b"Matrix").iter().filter_map(|one| number(document, one));
        self.place("cm", &matrix.collect::<Vec<_>>());
        let content = form.get_plain_content_with_limit(UNPACKED_MAX_BYTES).unwrap_or_default();
        self.run(&content, dictionary(document, &form.dict, b"Resources").unwrap_or(resources), depth + 1);
        self.state = outer;
    }
}
