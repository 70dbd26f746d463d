// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using Swarm.Networking.Dns;

namespace Swarm.Networking.Tests.Dns;

public sealed class DnsZoneTests
{
    private static readonly DnsNetwork Backend = new(
        "backend_net",
        [
            new DnsService(
                "web",
                [new DnsTask("web.1.x7", [Ip("10.0.1.11")]), new DnsTask("web.2.k9", [Ip("10.0.1.12")]) { Aliases = ["0123456789ab"] }]
            )
            {
                VirtualAddresses = [Ip("10.0.1.2")],
                Aliases = ["www"],
            },
            new DnsService(
                "cache",
                [new DnsTask("cache.1.a", [Ip("10.0.1.21"), Ip("fd00::21")]), new DnsTask("cache.1.b", [Ip("10.0.1.22"), Ip("fd00::22")])]
            ),
            new DnsService("gone", []),
            new DnsService("db", [new DnsTask("db.1.a", [Ip("10.0.1.31")])]),
        ]
    );

    private static readonly DnsNetwork Frontend = new(
        "frontend",
        [
            new DnsService("db", []) { VirtualAddresses = [Ip("10.0.2.31")] },
            new DnsService("six", []) { VirtualAddresses = [Ip("fd00::6")] },
        ]
    );

    private readonly DnsZone _zone = new([Backend, Frontend], "swarm.internal");

    [Theory]
    [InlineData("web", "10.0.1.2")]
    [InlineData("WEB.", "10.0.1.2")]
    [InlineData("www", "10.0.1.2")]
    [InlineData("web.backend_net", "10.0.1.2")]
    [InlineData("web.Backend_Net.", "10.0.1.2")]
    [InlineData("web.swarm.internal", "10.0.1.2")]
    [InlineData("web.backend_net.swarm.internal", "10.0.1.2")]
    [InlineData("tasks.web", "10.0.1.11 10.0.1.12")]
    [InlineData("tasks.www.backend_net", "10.0.1.11 10.0.1.12")]
    [InlineData("web.2.k9", "10.0.1.12")]
    [InlineData("web.2.k9.backend_net", "10.0.1.12")]
    [InlineData("0123456789ab", "10.0.1.12")]
    [InlineData("cache", "10.0.1.21 10.0.1.22")]
    [InlineData("tasks.cache", "10.0.1.21 10.0.1.22")]
    [InlineData("gone", "")]
    [InlineData("tasks.gone", "")]
    [InlineData("tasks.db.frontend", "")]
    [InlineData("db", "10.0.1.31")]
    [InlineData("db.frontend", "10.0.2.31")]
    [InlineData("six", "")]
    [InlineData("swarm.internal", "")]
    public void Name_LeadsToWhatItsServiceHas(string name, string addresses) =>
        Assert.Equal(("NoError " + addresses).TrimEnd(), Answer(DnsText.Query(name)));

    [Theory]
    [InlineData("web", "")]
    [InlineData("tasks.cache", "fd00::21 fd00::22")]
    [InlineData("six", "fd00::6")]
    public void IPv6_IsAnsweredAtOnce_AlsoWhereThereIsNone(string name, string addresses) =>
        Assert.Equal(("NoError " + addresses).TrimEnd(), Answer(DnsText.Query(name, DnsRecordType.Aaaa)));

    [Theory]
    [InlineData("11.1.0.10.in-addr.arpa", "web.1.x7.backend_net")]
    [InlineData("2.1.0.10.in-addr.arpa.", "web.backend_net")]
    [InlineData("1.2.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.D.F.IP6.ARPA", "cache.1.a.backend_net")]
    public void Address_LeadsToItsName(string name, string target) =>
        Assert.Equal("NoError " + target, Answer(DnsText.Query(name, DnsRecordType.DomainPointer)));

    [Theory]
    [InlineData("example.com")]
    [InlineData("other")]
    [InlineData("web.other")]
    [InlineData("other.backend_net")]
    [InlineData("xbackend_net")]
    [InlineData("1.1.1.1.in-addr.arpa")]
    [InlineData(".")]
    public void Name_OfSomebodyElse_IsAskedElsewhere(string name) => Assert.Equal("NotInZone", Answer(DnsText.Query(name)));

    [Theory]
    [InlineData("other.swarm.internal")]
    [InlineData("other.backend_net.swarm.internal")]
    public void Name_ThatIsNotInOurDomain_DoesNotExist(string name) => Assert.Equal("NxDomain", Answer(DnsText.Query(name)));

    [Fact]
    public void OtherKindsOfRecords_AreNone_AndAnyGivesAll()
    {
        Assert.Equal("NoError", Answer(DnsText.Query("cache", DnsRecordType.Txt)));
        Assert.Equal("NoError 10.0.1.21 10.0.1.22 fd00::21 fd00::22", Answer(DnsText.Query("cache", DnsRecordType.Any)));
        Assert.Equal("NotImplemented", Answer(DnsText.Query("cache", (DnsRecordType)252)));
    }

    [Fact]
    public void Answer_IsLaidOutAsClientsReadIt()
    {
        byte[] answer = new byte[512];
        byte[] query = Convert.FromHexString("12340100000100000000000103576542000001" + "0001" + "0000291000000080000000");
        Assert.Equal(DnsResult.Answered, _zone.WriteResponse(query, answer, false, 0, out int length));
        Assert.Equal(
            "1234"
                + "8580"
                + "0001000100000001" // a response with AA, RD and RA
                + "03576542"
                + "00"
                + "0001"
                + "0001" // the question, with its case preserved
                + "c00c"
                + "0001"
                + "0001"
                + "00000005"
                + "0004"
                + "0a000102" // 5 s, 10.0.1.2
                + "0000291000000080000000", // EDNS, with the same DO flag as the query
            Convert.ToHexStringLower(answer.AsSpan(0, length))
        );
    }

    [Theory]
    [InlineData("1234810000010000000000000377656200" + "00010001", "Ignored")] // a response
    [InlineData("12340100000100000000", "Ignored")] // an incomplete header
    [InlineData("123401000001000000000000", "FormatError")] // the question is missing
    [InlineData("123401000000000000000000", "FormatError")] // no question
    [InlineData("123401000002000000000000" + "0377656200" + "00010001" + "0377656200" + "00010001", "FormatError")]
    [InlineData("123428000001000000000000" + "0377656200" + "00060001", "NotImplemented")] // an update
    [InlineData("123401000001000000000000" + "0377656200" + "00010003", "Refused")] // class Chaos
    [InlineData("123401000001000000000001" + "0377656200" + "00010001" + "0000291000" + "00010000" + "0000", "16")] // BADVERS
    [InlineData(
        "123401000001000000000002" + "0377656200" + "00010001" + "0000291000000000000000" + "0000291000000000000000",
        "FormatError"
    )]
    public void Question_ThatCannotBeAnswered_GetsTheCodeForIt(string query, string code)
    {
        Assert.Equal(code, Answer(Convert.FromHexString(query)));
    }

    [Fact]
    public void Addresses_ComeInTurns()
    {
        var zone = new DnsZone([new DnsNetwork("n", [Service("many", 3)])]);
        byte[] answer = new byte[512];
        var first = new List<string>();
        for (ulong turn = 0; turn < 4; turn++)
        {
            zone.WriteResponse(DnsText.Query("many"), answer, false, turn, out int length);
            first.Add(DnsText.Read(answer.AsSpan(0, length)));
        }

        Assert.Equal(
            [
                "NoError 10.1.0.0 10.1.0.1 10.1.0.2",
                "NoError 10.1.0.1 10.1.0.2 10.1.0.0",
                "NoError 10.1.0.2 10.1.0.0 10.1.0.1",
                "NoError 10.1.0.0 10.1.0.1 10.1.0.2",
            ],
            first
        );
    }

    // Header and question need 12 + 10 bytes, each address 16, EDNS 11. Addresses that do not fit are omitted, and the response is marked
    // as truncated.
    [Theory]
    [InlineData(30, 0, false, 30, false)]
    [InlineData(31, 0, false, 30, true)]
    [InlineData(31, 100, false, 29, true)]
    [InlineData(100, 1232, false, 74, true)]
    [InlineData(100, 1633, false, 100, false)]
    [InlineData(100, 1632, false, 99, true)]
    [InlineData(300, 65535, false, 253, true)]
    [InlineData(1000, 0, true, 1000, false)]
    [InlineData(5000, 4096, true, 4093, false)]
    public void Answer_TakesNoMoreThanTheClientDoes(int addresses, int edns, bool isStream, int given, bool isCut)
    {
        var zone = new DnsZone([new DnsNetwork("n", [Service("many", addresses)])]);
        byte[] answer = new byte[isStream ? 65534 : 4096];
        zone.WriteResponse(DnsText.Query("many", edns: edns), answer, isStream, 5, out int length);
        Assert.True(DnsMessage.TryRead(answer.AsSpan(0, length), out DnsMessage message));
        Assert.Equal((given, isCut, edns > 0), (message.Answers.Count, (message.Flags & DnsFlags.Truncated) != 0, message.HasEdns));
        Assert.Equal(given, DnsText.Data(message).Distinct().Count());
    }

    [Fact]
    public void Answer_AllocatesNothing()
    {
        byte[] query = DnsText.Query("tasks.web.backend_net", edns: 1232),
            answer = new byte[512];
        long before = GC.GetAllocatedBytesForCurrentThread();
        for (ulong i = 0; i < 1000; i++)
        {
            _zone.WriteResponse(query, answer, false, i, out _);
        }

        Assert.Equal(0, GC.GetAllocatedBytesForCurrentThread() - before);
    }

    [Fact]
    public void Services_WithTheSameAlias_AreFoundTogether_EachAddressOnce()
    {
        var one = new DnsService("one", [new DnsTask("one.1", [Ip("10.0.0.1"), Ip("fd00::1")])]) { Aliases = ["both", "one"] };
        var two = new DnsService("two", [new DnsTask("two.1", [Ip("10.0.0.2")]), new DnsTask("two.2", [Ip("10.0.0.1")])])
        {
            Aliases = ["BOTH"],
        };
        var zone = new DnsZone([new DnsNetwork("n", [one, two])]);
        byte[] answer = new byte[512];
        zone.WriteResponse(DnsText.Query("both", DnsRecordType.Any), answer, false, 0, out int length);
        Assert.Equal("NoError 10.0.0.1 10.0.0.2 fd00::1", DnsText.Read(answer.AsSpan(0, length)));
    }

    [Fact]
    public void Names_ThatAreNone_AreRejectedWithTheirText() =>
        Assert.Contains(
            "no way",
            Assert
                .Throws<ArgumentException>(static () => new DnsNetwork("n", [new DnsService("web", []) { Aliases = ["no way"] }]))
                .Message,
            StringComparison.Ordinal
        );

    private static DnsService Service(string name, int tasks) =>
        new(
            name,
            [
                .. Enumerable
                    .Range(0, tasks)
                    .Select(static i => new DnsTask(
                        "t" + i.ToString(CultureInfo.InvariantCulture),
                        [new IPAddress([10, 1, (byte)(i >> 8), (byte)i])]
                    )),
            ]
        );

    private static IPAddress Ip(string text) => IPAddress.Parse(text);

    private string Answer(byte[] query)
    {
        byte[] answer = new byte[512];
        DnsResult verdict = _zone.WriteResponse(query, answer, false, 0, out int length);
        Assert.Equal(verdict == DnsResult.Answered, length > 0);
        return verdict == DnsResult.Answered ? DnsText.Read(answer.AsSpan(0, length)) : verdict.ToString();
    }
}
