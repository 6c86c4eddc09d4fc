package io.flotilla.node.archive.store;

import io.flotilla.proto.text.ArchiveUrl;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Immutable objects under slash-separated keys. Thread-safe.
 *
 * <p>Any call can block for as long as the store hangs, so none may run on a thread that serves
 * clients or Raft. The messages of exceptions name the cause and never contain credentials.
 */
public interface ArchiveStore extends Closeable {
  /**
   * A listed object and its stored size.
   *
   * @param modifiedMillis when it was written, by the store's clock; 0 if that is unknown
   */
  record StoredObject(String key, long bytes, long modifiedMillis) {
    public StoredObject(String key, long bytes) {
      this(key, bytes, 0);
    }
  }

  /**
   * Returns the store at an absolute directory or an {@code s3://} URL, without accessing it.
   *
   * @throws IllegalArgumentException if the URL is malformed; the message is for the user
   */
  static ArchiveStore open(String url) {
    return open(url, /* mayCreate= */ true, null);
  }

  /** Like {@link #open(String)}, for a caller that waits until transient failures end. */
  static ArchiveStore open(String url, StoreRetries retries) {
    return open(url, /* mayCreate= */ true, retries);
  }

  private static ArchiveStore open(String url, boolean mayCreate, @Nullable StoreRetries retries) {
    return switch (ArchiveUrl.parse(url)) {
      case ArchiveUrl.Directory directory -> new DirectoryStore(directory.path(), mayCreate);
      case ArchiveUrl.S3 bucket ->
          new S3Store(bucket, new S3Credentials(), S3Store.Limits.DEFAULT, retries);
    };
  }

  /**
   * Like {@link #open}, for uploads to an archive that has been started. If its directory has
   * vanished, as on a volume that is not mounted, calls fail instead of filling the local disk.
   */
  static ArchiveStore reopen(String url) {
    return open(url, /* mayCreate= */ false, null);
  }

  /** Stores or replaces an object. It is durable on return, and is never visible in part. */
  void put(String key, byte[] content) throws IOException;

  /**
   * Returns an object's content.
   *
   * @throws MissingObjectException if there is no such object
   */
  byte[] get(String key) throws IOException;

  /** Returns all objects at any depth below a prefix that ends with a slash, sorted by key. */
  List<StoredObject> list(String prefix) throws IOException;

  /**
   * Returns the first objects of {@link #list} whose keys sort after this one, which need not
   * exist.
   */
  default List<StoredObject> listAfter(String prefix, String key, int limit) throws IOException {
    return list(prefix).stream()
        .filter(object -> object.key().compareTo(key) > 0)
        .limit(limit)
        .toList();
  }

  /** Returns the sorted names directly below a prefix that is empty or ends with a slash. */
  List<String> children(String prefix) throws IOException;

  /** Deletes an object; does nothing if there is none. */
  void delete(String key) throws IOException;

  @Override
  void close();
}
