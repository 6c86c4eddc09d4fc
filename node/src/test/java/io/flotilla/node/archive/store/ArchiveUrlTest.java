package io.flotilla.node.archive.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.flotilla.proto.text.ArchiveUrl;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ArchiveUrlTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          /mnt//archive/                                | /mnt/archive
          file:///mnt/my%20archive+1/                   | /mnt/my archive+1
          file:/mnt/archive                             | /mnt/archive
          file://localhost/mnt/archive                  | /mnt/archive
          s3://bucket?kms-key=alias/a                   | s3://bucket?sse=aws:kms&kms-key=alias/a
          s3://bucket?sse=AES256&addressing=virtual     | s3://bucket?addressing=virtual&sse=AES256
          s3://bucket/                                  | s3://bucket
          S3://bucket//a//b@c/                          | s3://bucket/a/b@c
          s3://bucket/a?region=r-1&endpoint=http://h:9/ | s3://bucket/a?endpoint=http://h:9&region=r-1
          s3://bucket?endpoint=https%3A%2F%2Fh          | s3://bucket?endpoint=https://h
          """)
  void spellingsHaveOneCanonicalForm(String text, String canonical) {
    assertThat(ArchiveUrl.parse(text))
        .hasToString(canonical)
        .isEqualTo(ArchiveUrl.parse(canonical));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          ''                                       | absolute directory
          archive                                  | absolute directory
          ~/archive                                | instead of ~
          file://mnt/archive                       | three slashes
          file:///mnt/100%                         | two hexadecimal digits
          gs://bucket/a                            | add ?endpoint=
          https://id:hunter2@host/bucket           | s3://BUCKET/PREFIX
          s3://                                    | bucket name
          s3:/bucket                               | bucket name
          s3://host:9000/bucket                    | a host belongs in
          s3://bucket/a/../b                       | . or ..
          s3://bucket/a&region=r                   | needs a ?
          s3://bucket?endpoint=host:9000           | invalid endpoint
          s3://bucket?endpoint=http://host:99999   | invalid endpoint
          s3://bucket?region=a/hunter2             | invalid region
          s3://bucket?region=a&region=b            | repeats the option region
          s3://bucket?sse=AES256&kms-key=a         | invalid sse
          s3://bucket?addressing=hunter2           | invalid addressing
          s3://bucket?hunter2                      | only the options
          s3://id:hunter2@bucket/a                 | must not contain credentials
          s3://id:a/hunter2@bucket/a               | must not contain credentials
          s3://bucket?secretAccessKey=hunter2      | must not contain credentials
          s3://bucket?endpoint=http://id:hunter2@h | must not contain credentials
          """)
  void mistakeIsExplainedWithoutRepeatingASecret(String text, String problem) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> ArchiveUrl.parse(text))
        .withMessageContaining(problem)
        .withMessageNotContaining("hunter2")
        .withNoCause();
  }
}
