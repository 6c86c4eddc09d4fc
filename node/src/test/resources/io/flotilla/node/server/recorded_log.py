"""Reads log segments for the scripts that record fixtures."""
import io


def varint(stream):
    byte = stream.read(1)[0]
    return byte if byte < 128 else byte - 128 + (varint(stream) << 7)


def field(message, number):
    """A field of a protobuf message."""
    stream = io.BytesIO(message)
    while True:
        tag = varint(stream)
        if tag & 7 == 1:
            value = int.from_bytes(stream.read(8), "little")
        else:
            value = stream.read(varint(stream)) if tag & 7 == 2 else varint(stream)
        if tag >> 3 == number:
            return value


def check_id(segment, index):
    """The id of the CHECK entry at this index of a first log segment."""
    stream = io.BytesIO(segment.read_bytes()[len("RaftLog1"):])
    for _ in range(index + 1):
        raft_entry = stream.read(varint(stream))
        stream.read(4)  # checksum
    control = field(field(raft_entry, 3), 1)[1:]
    return field(field(control, 6), 1)
