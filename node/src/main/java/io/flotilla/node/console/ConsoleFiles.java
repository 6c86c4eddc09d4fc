package io.flotilla.node.console;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Map;
import java.util.Properties;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The page's files, read from the class path: its own, and those of the uPlot WebJar. */
final class ConsoleFiles {
  private static final String OWN = "/io/flotilla/node/console/";
  private static final String UPLOT_POM = "/META-INF/maven/org.webjars.npm/uplot/pom.properties";
  private static final String UPLOT = "/META-INF/resources/webjars/uplot/";

  private static final Map<String, String> UPLOT_FILES =
      Map.of("/console/uplot.js", "uPlot.iife.min.js", "/console/uplot.css", "uPlot.min.css");

  /** Admits no other directory, and no class file. */
  private static final Pattern PATH = Pattern.compile("/console/([a-z-]+\\.(js|css|svg))");

  private static final Map<String, String> TYPES =
      Map.of("js", "text/javascript", "css", "text/css", "svg", "image/svg+xml");

  private ConsoleFiles() {}

  /** Returns the file at a request's path, or null if there is none. */
  static @Nullable Response find(String path) throws IOException {
    if (path.equals("/")) {
      return response("text/html", OWN + "index.html");
    }
    Matcher file = PATH.matcher(path);
    if (!file.matches()) {
      return null;
    }
    String uplotFile = UPLOT_FILES.get(path);
    return response(
        TYPES.getOrDefault(file.group(2), "text/plain"),
        uplotFile == null ? OWN + file.group(1) : UPLOT + uplotVersion() + "/dist/" + uplotFile);
  }

  private static String uplotVersion() throws IOException {
    byte[] bytes = read(UPLOT_POM);
    if (bytes == null) {
      throw new IOException("the uPlot WebJar is not on the class path");
    }
    Properties pom = new Properties();
    pom.load(new ByteArrayInputStream(bytes));
    return pom.getProperty("version", "");
  }

  private static @Nullable Response response(String type, String resource) throws IOException {
    byte[] body = read(resource);
    return body == null ? null : new Response(200, type, body);
  }

  private static byte @Nullable [] read(String resource) throws IOException {
    try (InputStream in = ConsoleFiles.class.getResourceAsStream(resource)) {
      return in == null ? null : in.readAllBytes();
    }
  }
}
