<?xml version="1.0" encoding="utf-8"?>
<Autodiscover xmlns="http://schemas.microsoft.com/exchange/autodiscover/responseschema/2006">
  <Response xmlns="http://schemas.microsoft.com/exchange/autodiscover/mobilesync/responseschema/2006">
    <Culture>en:us</Culture>
    <User>
      <DisplayName>{{ address }}</DisplayName>
      <EMailAddress>{{ address }}</EMailAddress>
    </User>
    <Action>
      <Settings>
        <Server>
          <Type>MobileSync</Type>
          <Url>{{ url }}</Url>
          <Name>{{ url }}</Name>
        </Server>
      </Settings>
    </Action>
  </Response>
</Autodiscover>
