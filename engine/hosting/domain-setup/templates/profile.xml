<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<plist version="1.0">
<dict>
  <key>PayloadType</key><string>Configuration</string>
  <key>PayloadVersion</key><integer>1</integer>
  <key>PayloadIdentifier</key><string>estafette.mail.{{ profile_uuid }}</string>
  <key>PayloadUUID</key><string>{{ profile_uuid }}</string>
  <key>PayloadDisplayName</key><string>{{ address }}</string>
  <key>PayloadDescription</key><string>Sets up the mail account {{ address }}.
{%- if needs_app_password %} Enter an app password when you are asked for a password.{% endif %}</string>
{%- if let Some(name) = hosts.service_name %}
  <key>PayloadOrganization</key><string>{{ name }}</string>
{%- endif %}
  <key>PayloadContent</key>
  <array>
    <dict>
      <key>PayloadType</key><string>com.apple.mail.managed</string>
      <key>PayloadVersion</key><integer>1</integer>
      <key>PayloadIdentifier</key><string>estafette.mail.{{ account_uuid }}</string>
      <key>PayloadUUID</key><string>{{ account_uuid }}</string>
      <key>PayloadDisplayName</key><string>{{ address }}</string>
      <key>EmailAccountDescription</key><string>{{ address }}</string>
      <key>EmailAccountType</key><string>{{ incoming_type }}</string>
      <key>EmailAddress</key><string>{{ address }}</string>
      <key>IncomingMailServerHostName</key><string>{{ incoming_host }}</string>
      <key>IncomingMailServerPortNumber</key><integer>{{ incoming_port }}</integer>
      <key>IncomingMailServerUseSSL</key><true/>
      <key>IncomingMailServerAuthentication</key><string>EmailAuthPassword</string>
      <key>IncomingMailServerUsername</key><string>{{ address }}</string>
      <key>OutgoingMailServerHostName</key><string>{{ hosts.smtp }}</string>
      <key>OutgoingMailServerPortNumber</key><integer>{{ outgoing_port }}</integer>
      <key>OutgoingMailServerUseSSL</key><true/>
      <key>OutgoingMailServerAuthentication</key><string>EmailAuthPassword</string>
      <key>OutgoingMailServerUsername</key><string>{{ address }}</string>
      <key>OutgoingPasswordSameAsIncomingPassword</key><true/>
    </dict>
{%- if let Some(port) = https_port %}
{%- for (protocol, uuid) in dav_accounts %}
    <dict>
      <key>PayloadType</key><string>com.apple.{{ protocol|lower }}.account</string>
      <key>PayloadVersion</key><integer>1</integer>
      <key>PayloadIdentifier</key><string>estafette.mail.{{ uuid }}</string>
      <key>PayloadUUID</key><string>{{ uuid }}</string>
      <key>PayloadDisplayName</key><string>{{ address }}</string>
      <key>{{ protocol }}AccountDescription</key><string>{{ address }}</string>
      <key>{{ protocol }}HostName</key><string>{{ hosts.web }}</string>
      <key>{{ protocol }}Port</key><integer>{{ port }}</integer>
      <key>{{ protocol }}UseSSL</key><true/>
      <key>{{ protocol }}Username</key><string>{{ address }}</string>
    </dict>
{%- endfor %}
{%- endif %}
  </array>
</dict>
</plist>
