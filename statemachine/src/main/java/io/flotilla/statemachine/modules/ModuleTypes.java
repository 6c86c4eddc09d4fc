package io.flotilla.statemachine.modules;

import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ModuleType;
import io.flotilla.statemachine.modules.bloom.BloomType;
import io.flotilla.statemachine.modules.cms.CountMinType;
import io.flotilla.statemachine.modules.cuckoo.CuckooType;
import io.flotilla.statemachine.modules.json.JsonType;
import io.flotilla.statemachine.modules.tdigest.TDigestType;
import io.flotilla.statemachine.modules.topk.TopKType;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The registry of module types. */
public final class ModuleTypes {
  /** All types, one per line. */
  public static final List<ModuleType> ALL =
      List.of(
          BloomType.INSTANCE,
          CountMinType.INSTANCE,
          CuckooType.INSTANCE,
          JsonType.INSTANCE,
          TDigestType.INSTANCE,
          TopKType.INSTANCE);

  private ModuleTypes() {}

  /** The types that exist at this feature level. */
  public static List<ModuleType> at(int featureLevel) {
    return ALL.stream().filter(type -> type.featureLevel() <= featureLevel).toList();
  }

  /** The core types and the module types that exist at this feature level. */
  public static List<DataType<?>> dataTypesAt(int featureLevel) {
    return Stream.<DataType<?>>concat(
            DataType.CORE.stream(), at(featureLevel).stream().map(ModuleType::dataType))
        .toList();
  }

  /** Returns the type with this snapshot tag, or null if there is none. */
  public static @Nullable ModuleType withSnapshotTag(int tag) {
    for (ModuleType type : ALL) {
      if (type.snapshotTag() == tag) {
        return type;
      }
    }
    return null;
  }
}
