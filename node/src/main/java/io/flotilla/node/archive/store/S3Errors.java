package io.flotilla.node.archive.store;

import io.flotilla.proto.text.ArchiveUrl;
import java.io.IOException;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.util.Optional;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.awscore.exception.AwsErrorDetails;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.core.exception.RetryableException;
import software.amazon.awssdk.core.exception.SdkServiceException;

/**
 * Explains the failures of S3 calls. The SDK's exceptions are neither quoted nor attached, because
 * their messages can contain access keys, session tokens and whatever the store replied.
 */
final class S3Errors {
  private static final String KMS_PROBLEM =
      "the KMS key cannot be used; it must be enabled in the bucket's region, and the credentials"
          + " need kms:GenerateDataKey and kms:Decrypt on it";

  /** A problem that was found before a request was sent. The message is for the user. */
  static final class Unusable extends RuntimeException {
    private static final long serialVersionUID = 1;

    Unusable(String problem) {
      super(problem);
    }
  }

  private final ArchiveUrl.S3 url;

  S3Errors(ArchiveUrl.S3 url) {
    this.url = url;
  }

  IOException failure(String action, String problem) {
    return new IOException(message(action, problem));
  }

  /** A failure without a reply, which may end without any action. */
  IOException outage(String action, String problem) {
    return new TransientStoreException(message(action, problem), /* reply= */ false);
  }

  private String message(String action, String problem) {
    return "cannot " + action + " the archive " + url + ": " + problem;
  }

  IOException translate(String action, String key, Throwable thrown) {
    boolean broken = false;
    Throwable innermost = thrown;
    for (Throwable cause = thrown; cause != null; cause = cause.getCause()) {
      if (cause instanceof AwsServiceException reply && code(reply).equals("NoSuchKey")) {
        return new MissingObjectException(key);
      }
      String problem = explain(cause);
      if (problem != null) {
        return cause instanceof AwsServiceException reply
            ? rejection(action, problem, reply)
            : outage(action, problem);
      }
      broken |= cause instanceof IOException || cause instanceof RetryableException;
      innermost = cause;
    }
    String problem =
        "the request failed with "
            + innermost.getClass().getSimpleName()
            + "; check that the endpoint is an S3 service";
    return broken ? outage(action, problem) : failure(action, problem);
  }

  private IOException rejection(String action, String problem, AwsServiceException reply) {
    boolean temporary =
        switch (reply.statusCode()) {
          case 408, 500, 502, 503, 504 -> true;
          default -> isThrottling(reply) || code(reply).equals("RequestTimeout");
        };
    return temporary
        ? new TransientStoreException(message(action, problem), /* reply= */ true)
        : failure(action, problem);
  }

  private static boolean isThrottling(AwsServiceException reply) {
    return reply.isThrottlingException() || code(reply).equals("KMS.ThrottlingException");
  }

  private @Nullable String explain(Throwable cause) {
    return switch (cause) {
      case Unusable unusable -> unusable.getMessage();
      case AwsServiceException reply -> explainReply(reply);
      case UnknownHostException e -> "the store's host name does not resolve";
      case ConnectException e -> "the store is unreachable: " + e.getMessage();
      case NoRouteToHostException e -> "the store is unreachable: " + e.getMessage();
      case SocketException e -> "the connection failed: " + e.getMessage();
      case SocketTimeoutException e -> "the store did not respond: " + e.getMessage();
      case SSLException e ->
          "TLS failed; check the endpoint's scheme, and that Java trusts its certificate: "
              + e.getMessage();
      default -> null;
    };
  }

  private String explainReply(AwsServiceException reply) {
    String code = code(reply);
    String problem =
        switch (code) {
          case "NoSuchBucket" -> "the bucket " + url.bucket() + " does not exist";
          case "InvalidAccessKeyId" -> "the credentials are wrong: the access key ID is unknown";
          case "SignatureDoesNotMatch" -> "the credentials are wrong: check the secret access key";
          case "ExpiredToken", "InvalidToken", "TokenRefreshRequired" ->
              "the credentials are wrong: the session token is invalid or has expired";
          case "AccessDenied", "AllAccessDisabled" -> explainDenial(reply);
          case "SecondLevelDomainForbidden", "PathStyleDomainForbidden" ->
              "the store rejects path-style requests; put addressing=virtual in the URL";
          case "PermanentRedirect",
              "AuthorizationHeaderMalformed",
              "IllegalLocationConstraintException",
              "InvalidRegion" ->
              wrongRegion(reply);
          case "RequestTimeTooSkewed" -> "this host's clock differs too much from the store's";
          case "QuotaExceeded", "XMinioStorageFull", "XMinioAdminBucketQuotaExceeded" ->
              "the store is full";
          default -> explainStatus(reply);
        };
    return problem + status(reply);
  }

  /** Returns a reply's status and error code in parentheses, after a space. */
  static String status(SdkServiceException reply) {
    String code = reply instanceof AwsServiceException detailed ? code(detailed) : "";
    return " (HTTP " + reply.statusCode() + (code.isEmpty() ? "" : " " + code) + ")";
  }

  private static String explainDenial(AwsServiceException reply) {
    String text = details(reply).map(AwsErrorDetails::errorMessage).orElse("");
    if (text.contains("kms:")) {
      return KMS_PROBLEM;
    }
    if (text.contains("s3:PutObject") && text.contains("explicit deny")) {
      return "a policy denies the upload; if it requires encryption, put sse=AES256, sse=aws:kms or kms-key=ARN in the URL";
    }
    return "access is denied; the credentials need s3:ListBucket, s3:GetObject, s3:PutObject and"
        + " s3:DeleteObject on the bucket, and kms:GenerateDataKey and kms:Decrypt if it has a"
        + " KMS key. If its policy requires encryption, put sse=ALGORITHM in the URL";
  }

  private String explainStatus(AwsServiceException reply) {
    if (isThrottling(reply)) {
      return "the store is throttling requests";
    }
    if (code(reply).startsWith("KMS.")) {
      return KMS_PROBLEM;
    }
    return switch (reply.statusCode()) {
      case 301 -> wrongRegion(reply);
      case 401, 403 ->
          "the store rejected the credentials"
              + (url.isPathStyle() ? ", or needs addressing=virtual in the URL" : "");
      case 404, 405 -> "the endpoint does not seem to be an S3 service";
      case 507 -> "the store is full";
      default -> reply.statusCode() >= 500 ? "the store failed" : "the store rejected the request";
    };
  }

  private static String wrongRegion(AwsServiceException reply) {
    String region =
        details(reply)
            .map(AwsErrorDetails::sdkHttpResponse)
            .flatMap(response -> response.firstMatchingHeader("x-amz-bucket-region"))
            .filter(name -> name.matches("[a-z0-9-]{1,32}"))
            .orElse("NAME");
    return "the region is wrong; put region=" + region + " in the URL";
  }

  private static String code(AwsServiceException reply) {
    return details(reply)
        .map(AwsErrorDetails::errorCode)
        .filter(code -> code.matches("[A-Za-z.]{1,64}"))
        .orElse("");
  }

  private static Optional<AwsErrorDetails> details(AwsServiceException reply) {
    return Optional.ofNullable(reply.awsErrorDetails());
  }
}
