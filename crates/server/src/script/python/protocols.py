"""The protocols of clients. They say how a request is written and where a reply ends."""

import http.client
import re

from .values import parse_json, to_text


class Reply:
    def __init__(self, value, text=None, is_error=False, status=None):
        self.value = value
        # The reply as patterns see it.
        self.text = to_text(value) if text is None else text
        self.is_error = is_error
        self.status = status
        # The session, if the client program names it.
        self.client = None
        # A redirect has a port. It may also have a request that must come first, or a new path.
        self.port = self.preface = self.path = None


def encode(protocol, request, port, headers):
    """Returns the bytes of a request."""
    if protocol == "frames":
        return len(request.encode()).to_bytes(4, "big") + request.encode()
    if protocol != "http":
        return f"{request}\r\n".encode()

    method, path, body = split_http(request)
    usual = {"Host": f"127.0.0.1:{port}"}
    if body.startswith(("{", "[")):
        usual["Content-Type"] = "application/json"
    elif body:
        usual["Content-Type"] = "application/x-www-form-urlencoded"

    replaced = [name.lower() for name in headers]
    lines = [f"{method} {path} HTTP/1.1"]
    lines += [f"{name}: {value}" for name, value in usual.items() if name.lower() not in replaced]
    lines += [f"{name}: {value}" for name, value in headers.items()]
    lines += [f"Content-Length: {len(body.encode())}", "", body]
    return "\r\n".join(lines).encode()


def split_http(request):
    """Returns the method, the path and the body."""
    return [*request.strip().split(None, 2), ""][:3]


class Reader:
    """Reads the replies of a socket. It raises EOFError if a reply is incomplete."""

    def __init__(self, protocol, connection):
        self.protocol = protocol
        self.connection = connection
        self.file = connection.makefile("rb")
        # The reply of HTTP whose lines are the replies of a stream.
        self.response = None
        self.is_reusable = True

    def read(self, is_stream):
        if self.protocol == "redis":
            # Outside of a stream, a message that the server pushes is no reply.
            while not is_stream and self.file.peek(1)[:1] == b">":
                self.read_redis()
            return self.read_redis()
        if self.protocol == "http":
            return self.read_http(is_stream)

        text = read_line(self.file) if self.protocol == "lines" else self.read_frame()
        return Reply(text, is_error=text[:3].lower() == "err")

    def read_bytes(self, length):
        data = self.file.read(length)
        if len(data) < length:
            raise EOFError
        return data

    def read_frame(self):
        """Returns binary data as hexadecimal digits."""
        data = self.read_bytes(int.from_bytes(self.read_bytes(4), "big"))
        text = data.decode(errors="replace")
        is_text = text.encode() == data and not re.search(r"[\x00-\x09\x0b-\x1f\x7f-\x9f]", text)
        return text if is_text else data.hex()

    def read_redis(self):
        line = read_line(self.file)
        kind, rest = line[:1], line[1:]
        length = int(rest) if rest.isdecimal() else None

        if kind == "-":
            reply = Reply(rest, is_error=True)
            redirect = re.fullmatch(r"(MOVED|REDIRECT|ASK) .*:(\d+)", rest)
            if redirect:
                reply.port = int(redirect[2])
                reply.preface = "ASKING" if redirect[1] == "ASK" else None
            return reply
        if kind == "_" or (kind in ("$", "*") and length is None):
            return Reply(None, "nothing")
        if kind == "#":
            return Reply(rest == "t")
        if kind in ("$", "=", "!") and length is not None:
            text = self.read_bytes(length + 2)[:-2].decode(errors="replace")
            return Reply(text[4:] if kind == "=" else text, is_error=kind == "!")
        if kind in ("*", "~", ">", "%") and length is not None:
            items = [self.read_redis() for _ in range(2 * length if kind == "%" else length)]
            for item in items:
                if item.is_error:
                    return Reply(f"the reply contains an error: {item.text}", is_error=True)
            texts = [item.text for item in items if item.value is not None]
            return Reply([item.value for item in items], " ".join(texts))
        return Reply(line if kind.isalpha() else rest)

    def read_http(self, is_stream):
        response = self.response
        if response is None:
            response = http.client.HTTPResponse(self.connection)
            response.begin()
            self.is_reusable = not response.will_close

        status, body = response.status, ""
        if is_stream and status < 300:
            self.response = response
            while not body:
                body = read_line(response).strip()
        else:
            body = response.read().decode(errors="replace").strip()

        reply = Reply(parse_json(body), f"{status} {body}".strip(), status >= 300, status)
        redirect = re.fullmatch(r"http://[^/]*:(\d+)(/.*)?", response.getheader("Location", ""))
        if redirect and status in (301, 302, 307, 308):
            reply.port, reply.path = int(redirect[1]), redirect[2] or "/"
        return reply


def read_line(file):
    line = file.readline()
    if not line.endswith(b"\n"):
        raise EOFError
    return line.decode(errors="replace").rstrip("\r\n")
