<?xml version="1.0" encoding="utf-8"?>
<Autodiscover xmlns="http://schemas.microsoft.com/exchange/autodiscover/responseschema/2006">
  <Response xmlns="http://schemas.microsoft.com/exchange/autodiscover/outlook/responseschema/2006a">
    <Account>
      <AccountType>email</AccountType>
      <Action>settings</Action>
{%- for (kind, hostname, port, encryption) in protocols %}
      <Protocol>
        <Type>{{ kind }}</Type>
        <Server>{{ hostname }}</Server>
        <Port>{{ port }}</Port>
        <LoginName>{{ address }}</LoginName>
        <DomainRequired>off</DomainRequired>
        <SPA>off</SPA>
        <SSL>on</SSL>
        <Encryption>{{ encryption }}</Encryption>
        <AuthRequired>on</AuthRequired>
      </Protocol>
{%- endfor %}
    </Account>
  </Response>
</Autodiscover>
