# Formats a CycloneDX SBOM as a list of libraries, followed by the text of each license. Fails if a library declares no license.
def license: .expression // .license.id // ([.license.name, .license.url | values] | join(" "));

[.components[] | select(.group != "io.flotilla")] | sort_by(.group, .name)
| "\n==== Libraries ====\n",
  (map(if (.licenses | length) == 0 then error("\(.name) declares no license") else . end
       | "\(.group):\(.name):\(.version)\n    \(.licenses | map(license) | join(", "))") | unique[]),
  ([.[].licenses[].license | select(.text)] | unique_by(.id)[] | "\n==== \(.id) ====\n\n\(.text.content | @base64d)")
