use super::*;

/// 2027-01-15 08:00 UTC.
const NOW: u64 = 1_800_000_000;

fn srs() -> Srs {
    Srs::new(["first secret", "second"])
}

fn reversed(srs: &Srs, local: &str, now: u64) -> Result<String, Error> {
    srs.reverse(local, now).map(|(local, domain)| format!("{local}@{domain}"))
}

/// Each sender, what postsrsd 1.10 made of it with these secrets at [`NOW`], and its reversal.
#[test]
fn addresses_equal_those_of_postsrsd() {
    let first_hop = "SRS0=HHHH=TT=example.net=ann@one.example";
    let second_hop = "SRS1=/+uU=one.example==HHHH=TT=example.net=ann";
    for (sender, expected, back) in [
        ("ann@example.net", "SRS0=JopW=LB=example.net=ann", None),
        ("Ann.Lee+news@Example.NET", "SRS0=q9UP=LB=Example.NET=Ann.Lee+news", None),
        ("a=b@example.net", "SRS0=GU/I=LB=example.net=a=b", None),
        ("zoë@example.net", "SRS0=aiIX=LB=example.net=zoë", None),
        ("srs0x@example.net", "SRS0=vZCY=LB=example.net=srs0x", None),
        (first_hop, second_hop, None),
        ("SRS1=GGGG=one.example==HHHH=TT=example.net=ann@two.example", second_hop, Some(first_hop)),
        (
            "srs0+HHHH=TT=example.net=ann@one.example",
            "SRS1=8bDt=one.example=+HHHH=TT=example.net=ann",
            Some("SRS0+HHHH=TT=example.net=ann@one.example"),
        ),
    ] {
        let (local, domain) = sender.rsplit_once('@').unwrap();
        assert_eq!(srs().forward(local, domain, NOW).unwrap(), expected);
        assert_eq!(reversed(&srs(), expected, NOW).unwrap(), back.unwrap_or(sender));
    }
}

#[test]
fn reversal_ignores_case_and_accepts_every_separator_and_secret() {
    let old = Srs::new(["second"]).forward("ann", "example.net", NOW).unwrap();
    for local in
        ["srs0=jopw=lb=example.net=ann", "SRS0+JOPW=LB=example.net=ann", "SRS0-JopW=LB=example.net=ann", &old]
    {
        assert_eq!(reversed(&srs(), local, NOW).unwrap(), "ann@example.net", "{local}");
    }
    assert_eq!(reversed(&Srs::new(["first secret"]), &old, NOW), Err(Error::Forged));
    let none = Srs::new([""; 0]);
    assert_eq!(none.forward("ann", "example.net", NOW), Err(Error::NoSecret));
    assert_eq!(reversed(&none, &old, NOW), Err(Error::Forged));
}

#[test]
fn addresses_expire_also_when_the_timestamp_wraps() {
    for day in [20_833, 20 * 1024 - 1, 20 * 1024] {
        let local = srs().forward("ann", "example.net", day * DAY_SECONDS).unwrap();
        let at = |day: u64| reversed(&srs(), &local, day * DAY_SECONDS).err();
        assert_eq!([at(day), at(day + 21)], [None, None]);
        assert_eq!([at(day - 1), at(day + 22)], [Some(Error::Expired); 2]);
    }
}

#[test]
fn changed_and_incomplete_addresses_are_rejected() {
    for (local, error) in [
        ("SRS0=JopW=LB=example.net=bob", Error::Forged),
        ("SRS0=JopW=LA=example.net=ann", Error::Forged),
        ("SRS0=Jop=LB=example.net=ann", Error::Forged),
        ("SRS0==LB=example.net=ann", Error::Forged),
        ("SRS1=/+uU=two.example==HHHH=TT=example.net=ann", Error::Forged),
        ("SRS0=JopW=L=example.net=ann", Error::Malformed),
        ("SRS0=JopW=L1=example.net=ann", Error::Malformed),
        ("SRS0=JopW=LB=example.net", Error::Malformed),
        ("SRS1=/+uU=one.example", Error::Malformed),
        ("ann", Error::Malformed),
    ] {
        assert_eq!(reversed(&srs(), local, NOW), Err(error), "{local}");
    }
}
