package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.PutUser;
import io.flotilla.proto.metadata.User;
import java.util.NavigableMap;
import java.util.TreeMap;

/** The ACL users in the metadata: names and rules. The rules are opaque here. */
final class UserRegistry {
  private final ApplyResultFactory results;
  private final NavigableMap<String, User> users = new TreeMap<>();

  UserRegistry(ApplyResultFactory results) {
    this.results = results;
  }

  ApplyResult put(long index, PutUser request) {
    String error = MetadataRules.validateUser(request);
    if (error != null) {
      return results.invalid(error);
    }
    User current = users.get(request.getName());
    boolean same =
        request.hasRules()
            ? current != null && current.getRules().equals(request.getRules())
            : current == null;
    if (same) {
      return results.already();
    }
    if (request.getIfUserVersion() != 0
        && (current == null || request.getIfUserVersion() != current.getVersion())) {
      return results.conflict("the user has changed since version " + request.getIfUserVersion());
    }
    if (current == null && users.size() >= MetadataLimits.MAX_OBJECTS) {
      return results.conflict(
          "too many users: the limit is " + MetadataLimits.MAX_OBJECTS + "; delete one first");
    }
    if (request.hasRules()) {
      users.put(
          request.getName(),
          User.newBuilder()
              .setName(request.getName())
              .setRules(request.getRules())
              .setVersion(index)
              .build());
    } else {
      users.remove(request.getName());
    }
    return results.applied(index);
  }

  void save(MetadataState.Builder state) {
    state.addAllUsers(users.values());
  }

  void restore(MetadataState state) {
    state.getUsersList().forEach(user -> users.put(user.getName(), user));
  }
}
