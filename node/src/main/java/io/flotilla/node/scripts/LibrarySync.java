package io.flotilla.node.scripts;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.proto.follow.SyncLibrariesRequest;
import io.flotilla.proto.follow.SyncLibrariesResponse;
import io.flotilla.statemachine.bytes.Printable;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.scripting.functions.FunctionLibrary;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** Replaces the cluster's function libraries with those of another server or cluster. */
public final class LibrarySync {
  private final ClusterLibraries libraries;

  public LibrarySync(ClusterAccess cluster, int migrationRun) {
    this.libraries = new ClusterLibraries(cluster, ScriptCommands.TIMEOUT, migrationRun);
  }

  /**
   * Runs the request. Libraries that cannot be loaded are skipped and reported.
   *
   * @param checkFence throws if the request is obsolete; runs inside the compare-and-set
   */
  public SyncLibrariesResponse run(SyncLibrariesRequest request, Runnable checkFence) {
    SyncLibrariesResponse.Builder response = SyncLibrariesResponse.newBuilder();
    Set<ByteString> texts = texts(request.getPayloadsList(), response);
    if (request.getCompareOnly()) {
      return compare(texts, response);
    }
    LibrarySet wanted = compile(texts, response);
    try {
      ClusterLibraries.checkLimits(wanted);
      if (!request.getCheckOnly()
          && !Set.copyOf(libraries.read().texts()).equals(Set.copyOf(wanted.texts()))) {
        libraries.change(
            List.of(),
            (current, doneElsewhere) -> {
              checkFence.run();
              return wanted;
            });
      }
      response.setLibraries(wanted.all().size());
    } catch (CommandException e) {
      response.addProblems(LibraryImport.rejection(e));
    }
    return response.build();
  }

  private SyncLibrariesResponse compare(
      Set<ByteString> texts, SyncLibrariesResponse.Builder response) {
    try {
      if (response.getProblemsCount() == 0) {
        response.setEqual(Set.copyOf(libraries.read().texts()).equals(texts));
      }
    } catch (CommandException e) {
      response.addProblems(e.reply().text());
    }
    return response.build();
  }

  private static Set<ByteString> texts(
      List<ByteString> payloads, SyncLibrariesResponse.Builder response) {
    Set<ByteString> texts = new LinkedHashSet<>();
    for (ByteString payload : payloads) {
      byte[] bytes = payload.toByteArray();
      if (DumpPayload.hasValidFooter(bytes)) {
        DumpPayload.libraries(bytes).forEach(text -> texts.add(ByteString.copyFrom(text)));
      } else {
        response.addProblems("FUNCTION DUMP has a wrong checksum");
      }
    }
    return texts;
  }

  private static LibrarySet compile(Set<ByteString> texts, SyncLibrariesResponse.Builder response) {
    LibrarySet set = LibrarySet.EMPTY;
    for (ByteString text : texts) {
      try {
        List<FunctionLibrary> one = ClusterLibraries.compile(List.of(text.toByteArray()));
        if (set.library(one.getFirst().name()) != null) {
          throw new CommandException("ERR the masters have different versions of it");
        }
        set = set.with(one);
      } catch (CommandException e) {
        String firstLine = text.toStringUtf8().lines().findFirst().orElse("");
        response.addProblems(
            Printable.quoted(firstLine.getBytes(UTF_8)) + ": " + LibraryImport.rejection(e));
      }
    }
    return set;
  }
}
