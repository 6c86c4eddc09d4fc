package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.text.AdminTokens;
import picocli.CommandLine.Command;
import tools.jackson.databind.node.JsonNodeFactory;

/** {@code flotilla console}. */
@Command(
    name = "console",
    description = {
      "Print a link that opens the console without asking for a token.",
      "The link has only a viewer's rights, and is valid as long as your token."
    })
public final class ConsoleCommand extends ClusterCommand {
  public ConsoleCommand(CliContext context) {
    super(context);
  }

  /** Browsers do not send the fragment, so no proxy logs it. */
  static String link(String url, String token) {
    return token.isEmpty() ? url : url + "#token=" + AdminTokens.forViewing(token);
  }

  static String url(HostPort http, boolean tls) {
    return (tls ? "https://" : "http://") + http + "/";
  }

  @Override
  public Integer call() {
    try (AdminSession session = connection.open(context)) {
      Identity self = session.query(s -> s.identify(IdentifyRequest.getDefaultInstance()));
      boolean tls =
          session.query(s -> s.status(StatusRequest.getDefaultInstance())).getNodesList().stream()
              .anyMatch(node -> node.getNodeId().equals(self.getNodeId()) && node.getHttpTls());
      String link = link(url(HostPort.of(self.getHttp()), tls), connection.token(context));
      if (output.json()) {
        output.print(context, JsonNodeFactory.instance.objectNode().put("link", link));
      } else {
        context.out().println(link);
      }
      return ExitCode.OK.number();
    }
  }
}
