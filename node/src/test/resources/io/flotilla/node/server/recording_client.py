"""The client of the scripts that record fixtures."""
import socket


class Client:
    """Shows replies as the tests' RespClient does."""

    def __init__(self, port):
        self.stream = socket.create_connection(("127.0.0.1", port), timeout=30).makefile("rwb")

    def send(self, line, *more):
        words = line.split(" ") + list(more)
        self.stream.write((f"*{len(words)}\r\n" + "".join(f"${len(w)}\r\n{w}\r\n" for w in words)).encode())
        self.stream.flush()

    def reply(self):
        line = self.stream.readline().decode().rstrip("\r\n")
        kind, head = line[0], line[1:]
        if kind == "-":
            raise RuntimeError(head)
        if kind == "$":
            return "nil" if head == "-1" else '"' + self.stream.read(int(head) + 2)[:-2].decode() + '"'
        if kind == "*":
            return "nil array" if head == "-1" else "[" + ", ".join(self.reply() for _ in range(int(head))) + "]"
        return head

    def call(self, line, *more):
        self.send(line, *more)
        return self.reply()
