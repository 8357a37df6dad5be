<?xml version="1.0" encoding="UTF-8"?>
<clientConfig version="1.1">
  <emailProvider id="{{ domain }}">
    <domain>{{ domain }}</domain>
{%- if let Some(name) = hosts.service_name %}
    <displayName>{{ name }}</displayName>
    <displayShortName>{{ name }}</displayShortName>
{%- else %}
    <displayName>{{ domain }}</displayName>
    <displayShortName>{{ domain }}</displayShortName>
{%- endif %}
{%- if let Some(port) = ports.imaps %}
    <incomingServer type="imap">
      <hostname>{{ hosts.imap }}</hostname>
      <port>{{ port }}</port>
      <socketType>SSL</socketType>
      <username>%EMAILADDRESS%</username>
{%- for method in mail_logins %}
      <authentication>{{ method }}</authentication>
{%- endfor %}
    </incomingServer>
{%- endif %}
{%- if let Some(port) = ports.pop3s %}
    <incomingServer type="pop3">
      <hostname>{{ hosts.pop }}</hostname>
      <port>{{ port }}</port>
      <socketType>SSL</socketType>
      <username>%EMAILADDRESS%</username>
{%- for method in mail_logins %}
      <authentication>{{ method }}</authentication>
{%- endfor %}
    </incomingServer>
{%- endif %}
{%- if let Some(port) = ports.submissions %}
    <outgoingServer type="smtp">
      <hostname>{{ hosts.smtp }}</hostname>
      <port>{{ port }}</port>
      <socketType>SSL</socketType>
      <username>%EMAILADDRESS%</username>
{%- for method in mail_logins %}
      <authentication>{{ method }}</authentication>
{%- endfor %}
    </outgoingServer>
{%- endif %}
{%- if let Some(port) = ports.submission %}
    <outgoingServer type="smtp">
      <hostname>{{ hosts.smtp }}</hostname>
      <port>{{ port }}</port>
      <socketType>STARTTLS</socketType>
      <username>%EMAILADDRESS%</username>
{%- for method in mail_logins %}
      <authentication>{{ method }}</authentication>
{%- endfor %}
    </outgoingServer>
{%- endif %}
  </emailProvider>
{%- if let Some(url) = dav_url %}
  <addressBook type="carddav">
    <username>%EMAILADDRESS%</username>
{%- for method in dav_logins %}
    <authentication>{{ method }}</authentication>
{%- endfor %}
    <serverURL>{{ url }}</serverURL>
  </addressBook>
  <calendar type="caldav">
    <username>%EMAILADDRESS%</username>
{%- for method in dav_logins %}
    <authentication>{{ method }}</authentication>
{%- endfor %}
    <serverURL>{{ url }}</serverURL>
  </calendar>
{%- endif %}
{%- if let Some((issuer, scope)) = oauth %}
  <oAuth2>
    <issuer>{{ issuer }}</issuer>
    <scope>{{ scope }}</scope>
  </oAuth2>
{%- endif %}
</clientConfig>
