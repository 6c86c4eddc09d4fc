package io.flotilla.node.rpc;

import io.flotilla.proto.admin.ImportUsersResponse;
import io.flotilla.proto.admin.Setting;
import java.util.List;

/** Lists this node's settings, even before it joins a cluster, and imports users. */
public interface SettingsHandler {
  /** Returns this node's own settings. */
  List<Setting> nodeSettings();

  /**
   * Creates the users of an ACL file and reports on them, or throws the error that a client would
   * receive.
   */
  ImportUsersResponse importUsers(String file, boolean replaceAuthentication);
}
