package io.flotilla.search.document;

import io.flotilla.search.common.Budget;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.FieldPath;
import io.flotilla.search.schema.Property;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.datatypes.HashValue;
import java.util.Arrays;
import java.util.List;
import java.util.function.BiConsumer;
import org.apache.lucene.store.ByteArrayDataInput;
import org.apache.lucene.util.BytesRef;
import org.jspecify.annotations.Nullable;

/** A hash: alternating names and values, each preceded by its length. */
record HashContent(BytesRef encoded) implements Content {
  static HashContent of(HashValue hash) {
    ByteSink sink = new ByteSink((int) hash.packedBytes() + 32);
    hash.forEach((name, value) -> sink.block(name).block(value));
    return new HashContent(new BytesRef(sink.array(), 0, sink.size()));
  }

  @Override
  public byte @Nullable [] text(FieldPath path, Budget budget) {
    byte[] name = Ascii.bytes(path.identifier());
    for (ByteArrayDataInput in = input(); !in.eof(); in.skipBytes(in.readVInt())) {
      budget.work(2);
      int length = in.readVInt();
      in.skipBytes(length);
      if (Arrays.equals(
          encoded.bytes, in.getPosition() - length, in.getPosition(), name, 0, name.length)) {
        int start = in.getPosition();
        budget.memory(in.readVInt());
        in.setPosition(start);
        return block(in);
      }
    }
    return null;
  }

  @Override
  public Datum first(Property property, Budget budget) {
    byte[] text = text(property.path(), budget);
    if (text == null) {
      return Datum.None.MISSING;
    }
    return property.isNumeric() ? Datum.of(Doubles.parse(text)) : Datum.of(Ascii.text(text));
  }

  @Override
  public List<Datum> values(FieldDefinition field, Budget budget) {
    return first(new Property(field.path(), field), budget).items();
  }

  @Override
  public List<float[]> vectors(FieldDefinition field, Budget budget) {
    byte[] blob = text(field.path(), budget);
    return blob == null ? List.of() : List.of(field.vector().decodeStored(blob));
  }

  @Override
  public void forEach(Budget budget, BiConsumer<byte[], byte[]> visitor) {
    budget.memory(2L * encoded.length);
    for (ByteArrayDataInput in = input(); !in.eof(); ) {
      visitor.accept(block(in), block(in));
    }
  }

  private ByteArrayDataInput input() {
    return new ByteArrayDataInput(encoded.bytes, encoded.offset, encoded.length);
  }

  private static byte[] block(ByteArrayDataInput in) {
    byte[] bytes = new byte[in.readVInt()];
    in.readBytes(bytes, 0, bytes.length);
    return bytes;
  }
}
