// SPDX-License-Identifier: Apache-2.0
using System.Net;
using CsCheck;
using Swarm.Networking.Dns;

namespace Swarm.Networking.Tests.Dns;

public sealed class DnsMessageTests
{
    private static readonly Gen<string> Label = Gen.Char["abcxyzABCXYZ019-_"].Array[1, 12].Select(static c => new string(c));
    private static readonly Gen<string> Name = Label.Array[1, 5].Select(static l => string.Join('.', l));

    [Fact]
    public void Question_IsLaidOutAsInTheStandard()
    {
        byte[] bytes = new byte[100];
        var writer = new DnsWriter(bytes, 0x1234, DnsFlags.RecursionDesired);
        Assert.True(writer.TryAddQuestion(DnsName.Create("www.example.com."), DnsRecordType.A));
        Assert.True(writer.TryAddEdns(1232, dnssecOk: true));
        Assert.Equal(
            "1234"
                + "0100"
                + "0001"
                + "0000"
                + "0000"
                + "0001" // id, RD, one question, one additional record
                + "03777777"
                + "076578616d706c65"
                + "03636f6d"
                + "00" // 3www 7example 3com
                + "0001"
                + "0001" // A, internet
                + "00"
                + "0029"
                + "04d0"
                + "00"
                + "00"
                + "8000"
                + "0000", // the root's OPT: 1232 bytes, version 0, DO
            Convert.ToHexStringLower(bytes.AsSpan(0, writer.Length))
        );
    }

    // The example from RFC 1035 §4.1.4: F.ISI.ARPA, FOO.F.ISI.ARPA, ARPA and the root, with pointers where possible.
    [Fact]
    public void Names_AreCompressed_AsInTheExampleOfTheStandard()
    {
        byte[] bytes = new byte[200];
        var writer = new DnsWriter(bytes, 0, DnsFlags.Response);
        writer.TryAddQuestion(DnsName.Create("F.ISI.ARPA"), DnsRecordType.NS);
        writer.TryAddAnswer(DnsName.Create("f.isi.arpa"), DnsRecordType.NS, 1, DnsName.Create("FOO.F.ISI.ARPA"));
        writer.TryAddAnswer(DnsName.Create("arpa"), DnsRecordType.NS, 1, DnsName.Create("."));
        Assert.Equal(
            "0146"
                + "03495349"
                + "0441525041"
                + "00"
                + "00020001"
                + "c00c"
                + "0002000100000001"
                + "0006"
                + "03464f4f"
                + "c00c"
                + "c012"
                + "0002000100000001"
                + "0001"
                + "00",
            Convert.ToHexStringLower(bytes.AsSpan(12, writer.Length - 12))
        );

        Assert.True(DnsMessage.TryRead(bytes.AsSpan(0, writer.Length), out DnsMessage message));
        Assert.Equal(["F.ISI.ARPA NS FOO.F.ISI.ARPA", "ARPA NS ."], Texts(message));
    }

    // A real response from the internet, which starts with a CNAME record.
    [Fact]
    public void Answer_OfAnotherServer_IsRead()
    {
        byte[] bytes = Convert.FromHexString(
            "beef81800001000200000001"
                + "03777777076578616d706c6503636f6d0000010001"
                + "c00c00050001000000780006"
                + "03776562c010"
                + "c02d000100010000003c0004"
                + "5db8d822"
                + "0000290200000000000000"
        );
        Assert.True(DnsMessage.TryRead(bytes, out DnsMessage message));
        Assert.Equal((0xbeef, DnsResponseCode.NoError, 512), (message.Id, message.ResponseCode, message.UdpBytes));
        Assert.Equal(DnsFlags.Response | DnsFlags.RecursionDesired | DnsFlags.RecursionAvailable, message.Flags);
        Assert.Equal(["www.example.com Cname web.example.com", "web.example.com A 93.184.216.34"], Texts(message));
    }

    [Theory]
    [InlineData("c00c", "points to itself")]
    [InlineData("0161c00c", "leads back to its own beginning")]
    [InlineData("c00e" + "c00c", "points forward")]
    [InlineData("c003", "points into the header")]
    [InlineData("4161", "an obsolete type of label")]
    [InlineData("0561", "ends in a label")]
    [InlineData("0161", "has no end")]
    [InlineData("c0", "ends in a pointer")]
    public void Names_ThatAreNone_AreRejected(string name, string why)
    {
        byte[] bytes = Convert.FromHexString("000001000001000000000000" + name);
        Assert.False(DnsMessage.TryRead(bytes, out _), why);
        Assert.False(DnsMessage.TryRead([.. bytes, 0, 1, 0, 1], out _), why);
    }

    // The pointer targets the middle of a label. Read from there, the name runs past the end of the message.
    [Fact]
    public void Name_ThatGoesOnBehindWhatPointsToIt_IsRejected()
    {
        byte[] bytes = Convert.FromHexString(
            "000081000001000100000000" + "0109" + "00" + "00010001" + "c00d" + "00010001" + "00000000" + "0000" + "00"
        );
        Assert.False(DnsMessage.TryRead(bytes, out _));
    }

    [Theory]
    [InlineData(61, true)]
    [InlineData(62, false)]
    public void Names_HaveUpTo255Bytes_AlsoWhenTheyArePutTogether(int last, bool isName)
    {
        // The question contains three labels of 63 bytes. The answer has a fourth label before a pointer to them.
        string label = "3f" + new string('6', 126);
        byte[] bytes = Convert.FromHexString(
            "000081000001000100000000"
                + label
                + label
                + label
                + "00"
                + "00010001"
                + last.ToString("x2", null)
                + new string('6', last * 2)
                + "c00c"
                + "00010001"
                + "00000000"
                + "0000"
        );
        Assert.Equal(isName, DnsMessage.TryRead(bytes, out _));

        string text = string.Join('.', new string('f', 63), new string('f', 63), new string('f', 63), new string('f', last));
        Assert.Equal(isName, DnsName.IsValid(text));
    }

    [Theory]
    [InlineData("")]
    [InlineData("a..b")]
    [InlineData(".a")]
    [InlineData("with space")]
    [InlineData("bücher")]
    [InlineData("back\\slash")]
    [InlineData("a123456789012345678901234567890123456789012345678901234567890123")]
    public void Text_ThatIsNoName_IsRejected(string text)
    {
        Assert.False(DnsName.IsValid(text));
        Assert.Contains(text, Assert.Throws<ArgumentException>(() => DnsName.Create(text).ToString()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Names_WithOddBytes_AreWrittenAsNumbers()
    {
        byte[] bytes = Convert.FromHexString("000001000001000000000000" + "03612eff" + "00" + "00010001");
        Assert.True(DnsMessage.TryRead(bytes, out DnsMessage message));
        Assert.Equal("a\\.\\255", message.Question.Name.ToString());
    }

    [Fact]
    public void Names_OnlyDifferInCase_AreTheSame() =>
        Gen.Select(Name, Name)
            .Seeded()
            .Sample(
                (one, other) =>
                {
                    Assert.True(DnsName.Create(one).Matches(DnsName.Create(one.ToUpperInvariant())));
                    Assert.Equal(
                        string.Equals(one, other, StringComparison.OrdinalIgnoreCase),
                        DnsName.Create(one).Matches(DnsName.Create(other))
                    );
                }
            );

    [Fact]
    public void Messages_ComeBackAsTheyWereWritten() =>
        Gen.Select(Name, Gen.Select(Name, Name, Gen.UInt).Array[0, 40], Gen.Int[12, 1500], Gen.Bool)
            .Seeded()
            .Sample(
                (question, answers, room, hasEdns) =>
                {
                    byte[] bytes = new byte[room];
                    var writer = new DnsWriter(bytes, 7, DnsFlags.Response);
                    bool isAsked = writer.TryAddQuestion(DnsName.Create(question), DnsRecordType.Any);
                    if (hasEdns)
                    {
                        writer.ReserveEdns();
                    }

                    var desired = new List<string>();
                    foreach ((string owner, string target, uint time) in answers)
                    {
                        bool isAddress = time % 2 == 0;
                        if (
                            isAddress
                                ? writer.TryAddAnswer(DnsName.Create(owner), DnsRecordType.A, time, [1, 2, 3, 4])
                                : writer.TryAddAnswer(DnsName.Create(owner), DnsRecordType.Cname, time, DnsName.Create(target))
                        )
                        {
                            desired.Add(isAddress ? $"{owner} A 1.2.3.4" : $"{owner} Cname {target}");
                        }
                    }

                    bool isEdnsThere = hasEdns && writer.TryAddEdns(4096);
                    Assert.True(!hasEdns || isEdnsThere || room < 12 + 11 + 259);
                    Assert.True(DnsMessage.TryRead(bytes.AsSpan(0, writer.Length), out DnsMessage message));
                    Assert.Equal(
                        (isAsked, isEdnsThere, isEdnsThere ? 4096 : 512),
                        (message.HasQuestion, message.HasEdns, message.UdpBytes)
                    );
                    Assert.True(!isAsked || message.Question.Name.Matches(DnsName.Create(question)));
                    Assert.Equal(desired, Texts(message), StringComparer.OrdinalIgnoreCase);
                }
            );

    [Fact]
    public void Reading_ThousandsOfPointers_IsFast()
    {
        // Each name points to the previous name. Without a limit, the last name would follow 6,000 pointers.
        byte[] chain = [0, 0, 0x81, 0, 0, 0, 0xFF, 0xFF, 0, 0, 0, 0, 0, 0, 1, 0, 1, 0, 0, 0, 0, 0, 0];
        var bytes = new List<byte>(chain);
        for (int before = 12; bytes.Count < 0x3FF0; )
        {
            int next = bytes.Count;
            bytes.AddRange([(byte)(0xC0 | (before >> 8)), (byte)before, 0, 1, 0, 1, 0, 0, 0, 0, 0, 0]);
            before = next;
        }

        Assert.False(DnsMessage.TryRead(bytes.ToArray(), out _));
        bytes[6] = 0;
        bytes[7] = 100;
        Assert.True(DnsMessage.TryRead(bytes.ToArray(), out DnsMessage message));
        Assert.Equal(100, message.Answers.Count);
    }

    private static List<string> Texts(DnsMessage message)
    {
        var texts = new List<string>();
        foreach (DnsRecord record in message.Answers)
        {
            string data;
            if (record.TryGetAddress(out IPAddress? address))
            {
                data = address.ToString();
            }
            else if (record.TryGetName(out DnsName name))
            {
                data = name.ToString();
            }
            else
            {
                data = "?";
            }

            texts.Add($"{record.Name.ToString()} {record.Type} {data}");
        }

        return texts;
    }
}
