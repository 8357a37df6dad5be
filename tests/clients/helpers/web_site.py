"""A web server on loopback whose answers a test chooses, such as a published calendar."""

import http.server
import ssl
import threading


class WebSite:
    """`pages` maps a path to a text, to `(status, headers, text)`, or to a function of the request that returns either."""

    def __init__(self, certificate=None):
        self.pages, self.requests, site = {}, [], self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.body = self.rfile.read(int(self.headers.get("content-length", 0))).decode()
                site.requests.append(self)
                page = site.pages.get(self.path, (404, {}, ""))
                page = page(self) if callable(page) else page
                status, headers, text = page if isinstance(page, tuple) else (200, {}, page)
                content = text.encode() if isinstance(text, str) else text
                self.send_response(status)
                for name, value in (headers | {"content-length": len(content)}).items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(content)

            do_PROPFIND = do_REPORT = do_GET

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.handle_error = lambda *_: None
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*certificate)
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        self.url = f"http{'s' if certificate else ''}://127.0.0.1:{self.server.server_port}"

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def visits(self, path):
        return [request for request in self.requests if request.path == path]
