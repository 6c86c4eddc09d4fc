package io.flotilla.node.archive.store;

import java.nio.file.FileSystemException;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.auth.credentials.AwsCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProvider;
import software.amazon.awssdk.auth.credentials.ContainerCredentialsProvider;
import software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider;
import software.amazon.awssdk.auth.credentials.ProfileCredentialsProvider;
import software.amazon.awssdk.auth.credentials.WebIdentityTokenFileCredentialsProvider;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.exception.SdkServiceException;
import software.amazon.awssdk.utils.SdkAutoCloseable;

/**
 * The SDK's default credentials, with an explanation if there are none. The SDK reduces the
 * failures of its sources to a text that can contain secrets, so each source is then tried
 * separately.
 */
final class S3Credentials implements AwsCredentialsProvider, SdkAutoCloseable {
  private static final String NOT_FOUND =
      "no credentials were found; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the"
          + " environment, or check the role of the host or pod";

  /** A source of credentials that can fail although it is configured. */
  record Source(String name, Supplier<AwsCredentialsProvider> provider) {}

  private final AwsCredentialsProvider chain;
  private final List<Source> sources;

  S3Credentials() {
    this(
        DefaultCredentialsProvider.builder().build(),
        List.of(
            new Source(
                "the web identity role in AWS_ROLE_ARN",
                WebIdentityTokenFileCredentialsProvider::create),
            new Source("the AWS profile", ProfileCredentialsProvider::create),
            new Source(
                "the container's role", () -> ContainerCredentialsProvider.builder().build())));
  }

  S3Credentials(AwsCredentialsProvider chain, List<Source> sources) {
    this.chain = chain;
    this.sources = sources;
  }

  @Override
  public AwsCredentials resolveCredentials() {
    try {
      return chain.resolveCredentials();
    } catch (SdkException e) {
      return resolveSeparately();
    }
  }

  private AwsCredentials resolveSeparately() {
    for (Source source : sources) {
      AwsCredentialsProvider provider = source.provider().get();
      try {
        return provider.resolveCredentials();
      } catch (RuntimeException e) {
        String problem = explain(e);
        if (problem != null) {
          throw new S3Errors.Unusable(source.name() + " provides no credentials: " + problem);
        }
      } finally {
        release(provider);
      }
    }
    throw new S3Errors.Unusable(NOT_FOUND);
  }

  /** Returns null for a source that is not configured, whose exception has no cause. */
  private static @Nullable String explain(RuntimeException thrown) {
    Throwable innermost = thrown;
    for (Throwable cause = thrown; cause != null; cause = cause.getCause()) {
      if (cause instanceof SdkServiceException reply) {
        return "the request for the role failed"
            + S3Errors.status(reply)
            + "; check the role's name and trust policy";
      }
      innermost = cause;
    }
    return switch (innermost) {
      case ClassNotFoundException e ->
          "Flotilla cannot sign in with SSO or `aws login`; first run"
              + " eval \"$(aws configure export-credentials --format env)\"";
      case FileSystemException e -> "cannot read " + e.getFile();
      default ->
          thrown.getCause() == null
              ? null
              : "its service or credential_process failed with "
                  + innermost.getClass().getSimpleName();
    };
  }

  @Override
  public void close() {
    release(chain);
  }

  private static void release(AwsCredentialsProvider provider) {
    if (provider instanceof SdkAutoCloseable renewing) {
      renewing.close();
    }
  }
}
