<?xml version="1.0" encoding="utf-8"?>
<Autodiscover xmlns="http://schemas.microsoft.com/exchange/autodiscover/responseschema/2006">
  <Response>
    <Error Time="00:00:00.0000000" Id="0">
      <ErrorCode>{{ code }}</ErrorCode>
      <Message>{{ message }}</Message>
      <DebugData />
    </Error>
  </Response>
</Autodiscover>
