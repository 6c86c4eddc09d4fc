package io.flotilla.node.archive.store;

import io.flotilla.proto.text.ArchiveUrl;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProvider;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.checksums.ResponseChecksumValidation;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.retry.RetryMode;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.http.HttpStatusCode;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.regions.providers.AwsProfileRegionProvider;
import software.amazon.awssdk.regions.providers.AwsRegionProvider;
import software.amazon.awssdk.regions.providers.AwsRegionProviderChain;
import software.amazon.awssdk.regions.providers.DefaultAwsRegionProviderChain;
import software.amazon.awssdk.regions.providers.SystemSettingsRegionProvider;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.S3ClientBuilder;
import software.amazon.awssdk.services.s3.model.DeleteObjectResponse;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.PutObjectRequest;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;
import software.amazon.awssdk.utils.Md5Utils;
import software.amazon.awssdk.utils.SdkAutoCloseable;

/** Keeps objects in a bucket of S3 or of a compatible store. */
final class S3Store implements ArchiveStore {
  /**
   * @param timeout the limit of a call, with its retries, apart from the transfer of content
   * @param minBytesPerSecond the slowest transfer that completes
   */
  record Limits(Duration timeout, long minBytesPerSecond, int pageKeys) {
    static final Limits DEFAULT = new Limits(Duration.ofSeconds(20), 256 * 1024, 1000);
  }

  private static final Logger log = LoggerFactory.getLogger(S3Store.class);

  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(3);

  /** A download's size is unknown, so this only bounds one that trickles. */
  private static final long MAX_DOWNLOAD_BYTES = 256L << 20;

  private final ArchiveUrl.S3 url;
  private final String root;
  private final Limits limits;
  private final AwsCredentialsProvider credentials;
  private final S3Errors errors;
  private final @Nullable StoreRetries retries;
  private final AtomicBoolean reportedVersioning = new AtomicBoolean();
  private volatile boolean responded;

  /** Created by the first call, because finding the region can block. Guarded by this. */
  private @Nullable S3Client client;

  private boolean closed;

  S3Store(ArchiveUrl.S3 url, AwsCredentialsProvider credentials, Limits limits) {
    this(url, credentials, limits, null);
  }

  /**
   * The retries apply to each request, so that a long listing continues at the page that failed.
   */
  S3Store(
      ArchiveUrl.S3 url,
      AwsCredentialsProvider credentials,
      Limits limits,
      @Nullable StoreRetries retries) {
    this.retries = retries;
    this.url = url;
    this.credentials = credentials;
    this.limits = limits;
    root = url.prefix().isEmpty() ? "" : url.prefix() + "/";
    errors = new S3Errors(url);
  }

  @Override
  public void put(String key, byte[] content) throws IOException {
    String name = root + ObjectKeys.checkKey(key);
    // The store verifies this digest, and buckets with Object Lock require one.
    String digest = Md5Utils.md5AsBase64(content);
    RequestBody body =
        RequestBody.fromContentProvider(
            () -> new ByteArrayInputStream(content), content.length, "application/octet-stream");
    call(
        "write to",
        key,
        content.length,
        s3 -> {
          try {
            return s3.putObject(
                put -> encrypted(put).bucket(url.bucket()).key(name).contentMD5(digest), body);
          } catch (S3Exception e) {
            if (e.statusCode() == HttpStatusCode.FORBIDDEN) {
              // Stores that create buckets on demand report a missing one only to readers.
              s3.listObjectsV2(list -> list.bucket(url.bucket()).prefix(name));
            }
            throw e;
          }
        });
  }

  private PutObjectRequest.Builder encrypted(PutObjectRequest.Builder put) {
    return put.serverSideEncryption(url.encryption().isEmpty() ? null : url.encryption())
        .ssekmsKeyId(url.kmsKey().isEmpty() ? null : url.kmsKey());
  }

  @Override
  public byte[] get(String key) throws IOException {
    String name = root + ObjectKeys.checkKey(key);
    return call(
        "read",
        key,
        MAX_DOWNLOAD_BYTES,
        s3 -> s3.getObjectAsBytes(get -> get.bucket(url.bucket()).key(name)).asByteArrayUnsafe());
  }

  @Override
  public List<StoredObject> list(String prefix) throws IOException {
    return listAfter(prefix, "", Integer.MAX_VALUE);
  }

  @Override
  public List<StoredObject> listAfter(String prefix, String key, int limit) throws IOException {
    List<StoredObject> objects = new ArrayList<>();
    forEachPage(
        prefix,
        listing(prefix).startAfter(key.isEmpty() ? null : root + key),
        page -> {
          page.contents().stream()
              .map(this::stored)
              .filter(object -> ObjectKeys.isKey(object.key()) && object.key().compareTo(key) > 0)
              .forEach(objects::add);
          return objects.size() < limit;
        });
    objects.sort(Comparator.comparing(StoredObject::key));
    return objects.subList(0, Math.min(limit, objects.size()));
  }

  @Override
  public List<String> children(String prefix) throws IOException {
    List<String> paths = new ArrayList<>();
    forEachPage(
        prefix,
        listing(prefix).delimiter("/"),
        page -> {
          page.contents().forEach(object -> paths.add(object.key()));
          page.commonPrefixes().forEach(common -> paths.add(common.prefix()));
          return true;
        });
    return paths.stream()
        .map(path -> path.substring(root.length() + prefix.length()).replace("/", ""))
        .filter(ObjectKeys::isKey)
        .distinct()
        .sorted()
        .toList();
  }

  @Override
  public void delete(String key) throws IOException {
    String name = root + ObjectKeys.checkKey(key);
    try {
      DeleteObjectResponse response =
          call(
              "delete from",
              key,
              0,
              s3 -> s3.deleteObject(it -> it.bucket(url.bucket()).key(name)));
      if (Objects.requireNonNullElse(response.deleteMarker(), false)
          && !reportedVersioning.getAndSet(true)) {
        log.warn(
            "the archive's bucket has versioning, so retention frees no space unless a lifecycle"
                + " rule has NoncurrentVersionExpiration: bucket={}",
            url.bucket());
      }
    } catch (MissingObjectException absent) {
      // S3 reports success in this case, but some compatible stores do not.
    }
  }

  @Override
  public synchronized void close() {
    closed = true;
    if (client != null) {
      client.close();
    }
    if (credentials instanceof SdkAutoCloseable renewing) {
      renewing.close();
    }
  }

  private StoredObject stored(S3Object object) {
    return new StoredObject(
        object.key().substring(root.length()), object.size(), object.lastModified().toEpochMilli());
  }

  private ListObjectsV2Request.Builder listing(String prefix) {
    return ListObjectsV2Request.builder()
        .bucket(url.bucket())
        .prefix(root + ObjectKeys.checkPrefix(prefix))
        .maxKeys(limits.pageKeys());
  }

  private void forEachPage(
      String prefix,
      ListObjectsV2Request.Builder request,
      Predicate<ListObjectsV2Response> wantsMore)
      throws IOException {
    while (true) {
      ListObjectsV2Response page = call("list", prefix, 0, s3 -> s3.listObjectsV2(request.build()));
      // Any web server can reply with 200, and must not pass for an empty archive.
      if (page.isTruncated() == null
          || (page.isTruncated() && page.nextContinuationToken() == null)) {
        throw errors.failure("list", "the response is not an S3 listing; check the endpoint");
      }
      if (!wantsMore.test(page) || !page.isTruncated()) {
        return;
      }
      request.continuationToken(page.nextContinuationToken());
    }
  }

  /** A store that has never responded probably has another address, so it is not awaited. */
  private <T> T call(String action, String key, long bytes, Function<S3Client, T> request)
      throws IOException {
    if (retries == null) {
      return attempt(action, key, bytes, request);
    }
    return retries.call(() -> {
      try {
        T result = attempt(action, key, bytes, request);
        responded = true;
        return result;
      } catch (TransientStoreException e) {
        if (e.isReply()) {
          responded = true;
        }
        throw responded ? e : new IOException(e.getMessage(), e);
      }
    });
  }

  /**
   * Runs a request on a virtual thread, whose interruption closes the socket. Sockets have no write
   * timeout, and the SDK's own timeout would wait for a blocked TLS write to end.
   */
  private <T> T attempt(String action, String key, long bytes, Function<S3Client, T> request)
      throws IOException {
    Duration timeout = limits.timeout().plusSeconds(bytes / limits.minBytesPerSecond());
    FutureTask<T> task = new FutureTask<>(() -> request.apply(client()));
    Thread.ofVirtual().name("archive-s3").start(task);
    try {
      return TimedCall.await(task, timeout, url.toString());
    } catch (TimeoutException e) {
      throw errors.outage(action, "the store did not respond in " + timeout.toSeconds() + " s");
    } catch (ExecutionException e) {
      if (e.getCause() instanceof Error error) {
        throw error;
      }
      throw errors.translate(action, key, e);
    }
  }

  private synchronized S3Client client() {
    if (closed) {
      throw new S3Errors.Unusable("the store is closed");
    }
    if (client == null) {
      client = connect();
    }
    return client;
  }

  private S3Client connect() {
    S3ClientBuilder builder =
        S3Client.builder()
            .httpClientBuilder(
                UrlConnectionHttpClient.builder()
                    .connectionTimeout(CONNECT_TIMEOUT)
                    .socketTimeout(limits.timeout().dividedBy(2)))
            .overrideConfiguration(all -> all.retryStrategy(RetryMode.STANDARD))
            .credentialsProvider(credentials)
            .region(url.region().isEmpty() ? defaultRegion() : Region.of(url.region()))
            // Many compatible stores reject trailing checksums and chunked signatures.
            .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
            .responseChecksumValidation(ResponseChecksumValidation.WHEN_REQUIRED)
            .serviceConfiguration(s3 -> s3.chunkedEncodingEnabled(false));
    if (!url.endpoint().isEmpty()) {
      builder.endpointOverride(URI.create(url.endpoint())).forcePathStyle(url.isPathStyle());
    }
    return builder.build();
  }

  /** With an endpoint, the region of an EC2 instance is irrelevant, and is not requested. */
  private Region defaultRegion() {
    AwsRegionProvider provider =
        url.endpoint().isEmpty()
            ? new DefaultAwsRegionProviderChain()
            : new AwsRegionProviderChain(
                new SystemSettingsRegionProvider(),
                new AwsProfileRegionProvider(),
                () -> Region.US_EAST_1);
    try {
      return provider.getRegion();
    } catch (SdkException e) {
      throw new S3Errors.Unusable("the region is unknown; add region=NAME to the URL");
    }
  }
}
