package io.flotilla.proto.text;

import java.net.URI;
import java.net.URISyntaxException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.StringJoiner;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The location of an archive. Different spellings of one location are equal, and {@code toString}
 * returns the canonical one. Error messages never repeat the text, which may contain a secret.
 */
public sealed interface ArchiveUrl {
  /** A directory that all nodes share. */
  record Directory(Path path) implements ArchiveUrl {
    @Override
    public String toString() {
      return path.toString();
    }
  }

  /**
   * A place in an S3 bucket. All components but the bucket can be empty.
   *
   * @param prefix has no slash at either end
   * @param virtualHosted whether the bucket's name precedes the endpoint's host name
   * @param encryption the server-side encryption that uploads request
   */
  record S3(
      String bucket,
      String prefix,
      String endpoint,
      String region,
      boolean virtualHosted,
      String encryption,
      String kmsKey)
      implements ArchiveUrl {
    public boolean isPathStyle() {
      return !endpoint.isEmpty() && !virtualHosted;
    }

    @Override
    public String toString() {
      StringJoiner query = new StringJoiner("&", "?", "").setEmptyValue("");
      if (!endpoint.isEmpty()) {
        query.add("endpoint=" + endpoint);
      }
      if (!region.isEmpty()) {
        query.add("region=" + region);
      }
      if (virtualHosted) {
        query.add("addressing=virtual");
      }
      if (!encryption.isEmpty()) {
        query.add("sse=" + encryption);
      }
      if (!kmsKey.isEmpty()) {
        query.add("kms-key=" + kmsKey);
      }
      return "s3://" + bucket + (prefix.isEmpty() ? "" : "/" + prefix) + query;
    }
  }

  /**
   * Parses an absolute directory, a {@code file://} URL or an {@code s3://} URL.
   *
   * @throws IllegalArgumentException if it is none of those; the message is for the user
   */
  static ArchiveUrl parse(String text) {
    if (text.chars().anyMatch(Character::isISOControl)) {
      throw invalid("contains a control character");
    }
    if (text.startsWith("/")) {
      return new Directory(Path.of(text).normalize());
    }
    Matcher url = Pattern.compile("([A-Za-z][A-Za-z0-9+]*):(/.*)").matcher(text);
    if (!url.matches()) {
      throw invalid(
          "must be an absolute directory or s3://BUCKET/PREFIX"
              + (text.startsWith("~") ? "; write the home directory in full instead of ~" : ""));
    }
    return switch (url.group(1).toLowerCase(Locale.ROOT)) {
      case "file" -> file(url.group(2));
      case "s3" -> s3(url.group(2));
      default ->
          throw invalid(
              "must be an absolute directory or s3://BUCKET/PREFIX; for a store that is compatible"
                  + " with S3, add ?endpoint=https://HOST");
    };
  }

  private static ArchiveUrl file(String rest) {
    String path = rest.replaceFirst("^//(localhost)?(?=/)", "");
    if (rest.startsWith("//") && path.equals(rest)) {
      throw invalid("needs three slashes, as in file:///mnt/archive");
    }
    return parse(decode(path));
  }

  private static S3 s3(String rest) {
    if (Pattern.matches("//([^/]*|[^/]*:.*)@.*", rest)) {
      throw hasCredentials();
    }
    Matcher parts =
        Pattern.compile("//([A-Za-z0-9][\\w.-]{1,254})(/[^?]*)?(?:\\?(.*))?").matcher(rest);
    if (!parts.matches()) {
      throw invalid(
          "needs a bucket name, as in s3://BUCKET/PREFIX; a host belongs in"
              + " ?endpoint=https://HOST:PORT");
    }
    Map<String, String> options = options(parts.group(3) == null ? "" : parts.group(3));
    String region = option(options, "region", "[A-Za-z0-9-]{1,63}", "eu-west-1");
    boolean virtualHosted = !option(options, "addressing", "virtual", "virtual").isEmpty();
    String kmsKey = option(options, "kms-key", "[\\w:/-]+", "alias/backups");
    if (!kmsKey.isEmpty()) {
      options.putIfAbsent("sse", "aws:kms");
    }
    String encryption =
        option(options, "sse", "aws:kms(:dsse)?" + (kmsKey.isEmpty() ? "|AES256" : ""), "aws:kms");
    String endpoint = options.containsKey("endpoint") ? endpoint(options.get("endpoint")) : "";
    return new S3(
        parts.group(1),
        prefix(parts.group(2) == null ? "" : parts.group(2)),
        endpoint,
        region,
        virtualHosted,
        encryption,
        kmsKey);
  }

  private static String option(
      Map<String, String> options, String name, String form, String example) {
    String value = options.getOrDefault(name, "");
    if (!value.isEmpty() && !value.matches(form)) {
      throw invalid("has an invalid " + name + "; an example is " + name + "=" + example);
    }
    return value;
  }

  private static String prefix(String path) {
    String prefix = path.replaceAll("/+", "/").replaceAll("^/|/$", "");
    if (Pattern.matches("(.*/)?\\.\\.?(/.*)?", prefix)) {
      throw invalid("has . or .. in its prefix");
    }
    if (Pattern.matches(".*(&.*|endpoint|region)=.*", prefix)) {
      throw invalid("needs a ? before its first option");
    }
    return prefix;
  }

  private static Map<String, String> options(String query) {
    Map<String, String> options = new HashMap<>();
    for (String option : query.isEmpty() ? new String[0] : query.split("&", -1)) {
      String[] pair = option.split("=", 2);
      boolean known = pair[0].matches("endpoint|region|addressing|sse|kms-key");
      if (!known
          && Pattern.matches("(?i).*(key|secret|token|password|credential|signature).*", pair[0])) {
        throw hasCredentials();
      }
      if (!known || pair.length < 2 || pair[1].isEmpty()) {
        throw invalid(
            "accepts only the options endpoint=URL, region=NAME, addressing=virtual, sse=ALGORITHM and kms-key=ID");
      }
      if (options.put(pair[0], decode(pair[1])) != null) {
        throw invalid("repeats the option " + pair[0]);
      }
    }
    return options;
  }

  private static String endpoint(String text) {
    if (text.contains("@")) {
      throw hasCredentials();
    }
    String problem = "has an invalid endpoint; an example is endpoint=https://s3.example.com:9000";
    try {
      URI uri = new URI(text);
      if (!text.matches("https?://[^?#&%]+") || uri.getHost() == null || uri.getPort() > 65_535) {
        throw invalid(problem);
      }
    } catch (URISyntaxException e) {
      throw invalid(problem);
    }
    return text.replaceFirst("/+$", "");
  }

  private static String decode(String text) {
    if (Pattern.compile("%(?!\\p{XDigit}{2})").matcher(text).find()) {
      throw invalid("has a % without two hexadecimal digits");
    }
    return URLDecoder.decode(text.replace("+", "%2B"), StandardCharsets.UTF_8);
  }

  private static IllegalArgumentException hasCredentials() {
    return invalid(
        "must not contain credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the"
            + " environment instead");
  }

  private static IllegalArgumentException invalid(String problem) {
    return new IllegalArgumentException("the archive's URL " + problem);
  }
}
