name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

defaults:
  run:
    shell: bash # with pipefail

jobs:
  prepare:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v7
        with: { fetch-depth: 0, persist-credentials: false } # a pass counts for later commits
      - name: Verify that the release checks have passed
        run: .ci/release --status
      - name: Verify the version and extract its notes
        run: .ci/release-notes "${GITHUB_REF_NAME#v}" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME" >notes
      - name: Package the chart with this release's image as its default
        run: |
          sed -i -e "s|^  repository: .*|  repository: ghcr.io/${GITHUB_REPOSITORY,,}|" -e "s|^  tag: .*|  tag: ${GITHUB_REF_NAME#v}|" \
            deploy/helm/flotilla/values.yaml
          helm package deploy/helm/flotilla
          mv flotilla-*.tgz "flotilla-chart-${GITHUB_REF_NAME#v}.tgz"
      - uses: actions/upload-artifact@v7
        with:
          name: prepared
          path: |
            notes
            flotilla-chart-*.tgz
          if-no-files-found: error

  ci:
    needs: prepare
    uses: ./.github/workflows/ci.yml

  # Each architecture builds on its own hardware, because the Java runtime and the startup caches come from the host.
  build:
    needs: prepare
    strategy:
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    env:
      FLOTILLA_IMAGE: flotilla:${{ matrix.arch }}
    steps:
      - uses: actions/checkout@v7
        with: { fetch-depth: 0, persist-credentials: false } # the package check builds the previous release
      - uses: actions/setup-java@v6
        with: { distribution: temurin, java-version: 25 }
      - name: Build and test the image
        run: |
          deploy/image --base eclipse-temurin:25-jre --tag "$FLOTILLA_IMAGE"
          ./mvnw -B -pl deploy/testcontainers -am verify -Dtests.unit.skip -Dtests.tier=docker
          docker save --output target/image.tar "$FLOTILLA_IMAGE"
      - run: bin/package
      - run: bin/package --check
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.arch }}
          path: |
            target/packages
            target/image.tar
          if-no-files-found: error
          retention-days: 7

  # The only job that can write. It runs neither the build nor a third party's action.
  publish:
    needs: [ci, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/download-artifact@v8
      - name: Collect the files
        run: |
          mkdir release
          # Both architectures build the portable files; those of amd64 are kept.
          for arch in arm64 amd64; do
            (cd "$arch/packages" && sha256sum --check SHA256SUMS && rm SHA256SUMS)
            cp "$arch"/packages/* release/
          done
          cp prepared/*.tgz release/
          (cd release && sha256sum -- *) >SHA256SUMS
      - name: Push the image
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          image="ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          for arch in amd64 arm64; do
            docker load --input "$arch/image.tar"
            docker tag "flotilla:$arch" "$image-$arch"
            docker push "$image-$arch"
          done
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag \
            --title "Flotilla ${GITHUB_REF_NAME#v}" --notes-file prepared/notes release/* SHA256SUMS
