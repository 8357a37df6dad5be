#!/usr/bin/env bash
# parsedmarc 11.1.0 drops the part after "@" from the ID of a DMARC aggregate report.
#
# Expected: the report ID "17@receiver.example" is returned as written. RFC 9990 defines the ID as
#           dot-atom-text with an optional "@" and domain, and the Subject repeats it.
# Seen:     the ID is "17", so it no longer equals the one in the Subject. The ID of a TLS report
#           keeps its domain.
#
# Needs Python 3.10 or newer with venv.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
python3 -m venv "$work"
"$work/bin/pip" install --quiet --no-compile parsedmarc==11.1.0
seen=$("$work/bin/python" - <<'PYTHON'
import json
import parsedmarc

dmarc = """<feedback><report_metadata><org_name>Receiver</org_name><email>r@receiver.example</email>
<report_id>17@receiver.example</report_id>
<date_range><begin>1700006400</begin><end>1700092799</end></date_range></report_metadata>
<policy_published><domain>example.org</domain><p>none</p></policy_published>
<record><row><source_ip>192.0.2.1</source_ip><count>1</count><policy_evaluated>
<disposition>none</disposition><dkim>fail</dkim><spf>pass</spf></policy_evaluated></row>
<identifiers><header_from>example.org</header_from></identifiers><auth_results>
<spf><domain>example.org</domain><result>pass</result></spf></auth_results></record></feedback>"""
tls = {"organization-name": "Receiver", "contact-info": "r@receiver.example", "report-id": "17@receiver.example",
       "date-range": {"start-datetime": "2023-11-15T00:00:00Z", "end-datetime": "2023-11-15T23:59:59Z"},
       "policies": [{"policy": {"policy-type": "no-policy-found", "policy-domain": "example.org"},
                     "summary": {"total-successful-session-count": 1, "total-failure-session-count": 0}}]}
print("DMARC:", parsedmarc.parse_aggregate_report_xml(dmarc, offline=True)["report_metadata"]["report_id"])
print("TLS:", parsedmarc.parse_smtp_tls_report_json(json.dumps(tls))["report_id"])
PYTHON
)
echo "$seen"
[ "$seen" = "DMARC: 17
TLS: 17@receiver.example" ]
