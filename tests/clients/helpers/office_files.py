"""PDF and office files as other makers' libraries write them, and messages that carry them."""

import email.message
import email.policy
import io

import docx
import openpyxl
import pptx
import pypdf
import xlwt
from odf import opendocument, table
from odf import text as odf_text
from odf.draw import Frame, Page, TextBox
from reportlab.pdfbase import pdfmetrics, ttfonts
from reportlab.pdfgen.canvas import Canvas

PDF = "application/pdf"
UNKNOWN = "application/octet-stream"


def saved(save):
    out = io.BytesIO()
    save(out)
    return out.getvalue()


def drawn(draw):
    """A PDF of one page, on whose canvas `draw` has worked."""
    canvas = Canvas(io.BytesIO())
    # reportlab brings this font, and embeds a subset with its own encoding.
    pdfmetrics.registerFont(ttfonts.TTFont("Vera", "Vera.ttf"))
    canvas.setFont("Vera", 12)
    draw(canvas)
    return canvas.getpdfdata()


def pdf(*lines):
    return drawn(lambda canvas: [canvas.drawString(50, 800 - 15 * row, line) for row, line in enumerate(lines)])


def typeset_pdf():
    """A page whose words can be told only from the positions of their glyphs."""
    def place(canvas, y, pieces, gap):
        x = 50
        for piece in pieces:
            canvas.drawString(x, y, piece)
            x += canvas.stringWidth(piece) + gap

    def draw(canvas):
        place(canvas, 800, "BORDEREAU", gap=3.6)
        place(canvas, 780, ["kern", "ing"], gap=-0.5)
        place(canvas, 760, ["words", "without", "spaces"], gap=3.5)
        canvas.beginForm("stamp")
        canvas.drawString(50, 600, "tampon")
        canvas.endForm()
        canvas.doForm("stamp")
        canvas.acroForm.textfield(name="customer", value="Formulaire-4711", x=50, y=500)
        canvas.rotate(90)
        canvas.setFont("Helvetica", 12)
        canvas.drawString(100, -30, "œuvre tournée")

    return drawn(draw)


def rewritten(content, change):
    writer = pypdf.PdfWriter(clone_from=io.BytesIO(content))
    change(writer)
    return saved(writer.write)


def encrypted(content, password):
    return rewritten(content, lambda writer: writer.encrypt(password, "owner", algorithm="AES-256"))


def factur_x(number):
    data = f"<?xml version='1.0'?><Invoice><ID>{number}</ID><Name>R&amp;D</Name></Invoice>".encode()
    return rewritten(pdf("Facture"), lambda writer: writer.add_attachment("factur-x.xml", data))


def word():
    document = docx.Document()
    paragraph = document.add_paragraph("contrat de mainte")
    paragraph.add_run("nance\tDX\u20117781").bold = True
    document.sections[0].header.paragraphs[0].text = "papeterie"
    document.add_table(1, 1).cell(0, 0).text = "Dupont & Fils"
    return saved(document.save)


def workbook():
    book = openpyxl.Workbook()
    book.active.append(["inventaire", 123])
    book.create_sheet("Deux").append(["seconde feuille"])
    return saved(book.save)


def old_workbook():
    book = xlwt.Workbook()
    book.add_sheet("Un").write(0, 0, "trésorerie")
    return saved(book.save)


def slides():
    deck = pptx.Presentation()
    slide = deck.slides.add_slide(deck.slide_layouts[0])
    slide.shapes.title.text = "diaporama"
    slide.notes_slide.notes_text_frame.text = "antisèche"
    return saved(deck.save)


def nested(*elements):
    for outer, inner in zip(elements, elements[1:]):
        outer.addElement(inner)
    return elements[0]


def open_text():
    document, paragraph = opendocument.OpenDocumentText(), odf_text.P(text="procès-ver")
    for element in (odf_text.Span(text="bal"), odf_text.S(), odf_text.Span(text="signé")):
        paragraph.addElement(element)
    document.text.addElement(paragraph)
    return saved(document.write)


def open_sheet():
    document = opendocument.OpenDocumentSpreadsheet()
    nested(document.spreadsheet, table.Table(name="Un"), table.TableRow(), table.TableCell(), odf_text.P(text="amortissement"))
    return saved(document.write)


def open_slides():
    document = opendocument.OpenDocumentPresentation()
    nested(document.presentation, Page(masterpagename="Default"), Frame(), TextBox(), odf_text.P(text="séminaire"))
    return saved(document.write)


def letter(subject, *files):
    """A message with files, each of which is a name, a media type and the content."""
    message = email.message.EmailMessage(email.policy.SMTP)
    message["From"], message["Subject"] = "a@elsewhere.test", subject
    message.set_content("Veuillez trouver ci-joint.\n")
    for name, media_type, content in files:
        message.add_attachment(content, *media_type.split("/"), filename=name)
    return message.as_bytes()
