# Adds the bundled Java runtime, identified by $vendor and $version, to a CycloneDX SBOM.
"pkg:generic/openjdk@\($version | @uri)" as $runtime
| .metadata.component["bom-ref"] as $flotilla
| .components += [{
    type: "platform",
    "bom-ref": $runtime,
    purl: $runtime,
    publisher: $vendor,
    name: "openjdk",
    version: $version,
    licenses: [{expression: "GPL-2.0-only WITH Classpath-exception-2.0"}]
  }]
| (.dependencies[] | select(.ref == $flotilla) | .dependsOn) += [$runtime]
