// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using Swarm.Networking.Dns;

namespace Swarm.Networking.Tests.Dns;

/// <summary>Tests the zone with corrupt messages and random bytes. <c>eng/checks/fuzz.sh dns</c> runs it with many more inputs.</summary>
public sealed class DnsFuzzTests
{
    private const int InputsOfASeed = 1000;

    // The runtime allocates a few objects when code first runs.
    private const int MaxAllocatedOnce = 1000;

    // Bytes with a special meaning: the root, the end of the header, the longest label, obsolete label types, a pointer, EDNS.
    private static readonly byte[] Telling = [0, 1, 12, 41, 63, 64, 128, 192, 193, 255];

    private static readonly DnsZone Zone = new(
        [
            new DnsNetwork(
                "backend",
                [
                    new DnsService(
                        "web",
                        [
                            .. Enumerable
                                .Range(0, 60)
                                .Select(static i => new DnsTask(
                                    "web." + i.ToString(CultureInfo.InvariantCulture),
                                    [
                                        new IPAddress([10, 0, 1, (byte)i]),
                                        IPAddress.Parse("fd00::" + i.ToString(CultureInfo.InvariantCulture)),
                                    ]
                                )),
                        ]
                    ),
                ]
            ),
        ],
        "swarm.internal"
    );

    private static readonly byte[][] Samples =
    [
        DnsText.Query("web", edns: 1232),
        DnsText.Query("tasks.web.backend.swarm.internal", DnsRecordType.Any, edns: 4096),
        DnsText.Query("1.1.0.10.in-addr.arpa", DnsRecordType.DomainPointer),
        DnsText.Query("www.example.com", DnsRecordType.Aaaa, edns: 512),
        Answered("tasks.web", DnsRecordType.Any),
        Answered("1.1.0.10.in-addr.arpa", DnsRecordType.DomainPointer),
    ];

    [Fact]
    public void AnyBytes_AreAnsweredWell_AndNothingIsAllocated()
    {
        int inputs = int.Parse(Environment.GetEnvironmentVariable("SWARM_FUZZ_INPUTS") ?? "20000", CultureInfo.InvariantCulture);
        byte[] input = new byte[2048],
            answer = new byte[4096];
        int answered = 0;
        long allocated = 0;
        Assert.NotEmpty(Samples); // Creates the samples before allocations are counted.
        for (int seed = 0; seed * InputsOfASeed < inputs; seed++)
        {
            var random = new Random(seed);
            long before = GC.GetAllocatedBytesForCurrentThread();
            for (int i = 0; i < InputsOfASeed; i++)
            {
                int length = Make(input, random);
                ReadOnlySpan<byte> message = input.AsSpan(0, length);
                bool isStream = random.Next(2) == 0;
                string? problem;
                try
                {
                    problem = Check(message, answer, isStream, (ulong)i, ref answered);
                }
                catch (Exception e)
                {
                    problem = e.ToString();
                }

                if (problem is not null)
                {
                    Assert.Fail($"seed {seed}, input {i}, {(isStream ? "TCP" : "UDP")}, {Convert.ToHexStringLower(message)}: {problem}");
                }
            }

            allocated += GC.GetAllocatedBytesForCurrentThread() - before;
        }

        Assert.InRange(allocated, 0, MaxAllocatedOnce);

        // Enough of the inputs must still be valid queries.
        Assert.InRange(answered, inputs / 20, inputs);
    }

    private static byte[] Answered(string name, DnsRecordType type)
    {
        byte[] answer = new byte[4096];
        Zone.WriteResponse(DnsText.Query(name, type, edns: 1232), answer, false, 0, out int length);
        return answer[..length];
    }

    private static int Make(Span<byte> input, Random random)
    {
        if (random.Next(10) == 0)
        {
            int bytes = random.Next(600);
            random.NextBytes(input[..bytes]);
            return bytes;
        }

        byte[] sample = Samples[random.Next(Samples.Length)];
        sample.CopyTo(input);
        int length = sample.Length;
        for (int changes = random.Next(6); changes > 0 && length > 0; changes--)
        {
            int at = random.Next(length);
            switch (random.Next(6))
            {
                case 0:
                    input[at] ^= (byte)(1 << random.Next(8));
                    break;
                case 1:
                    input[at] = Telling[random.Next(Telling.Length)];
                    break;
                case 2:
                    input[at] = (byte)random.Next(256);
                    break;
                case 3:
                    // This range contains the flags and the record counts.
                    input[Math.Min(length - 1, 2 + random.Next(10))] = (byte)random.Next(3);
                    break;
                case 4:
                    length = random.Next(4) == 0 ? at : length;
                    break;
                default:
                    int more = Math.Min(random.Next(40), Math.Min(length - at, input.Length - length));
                    input.Slice(at, more).CopyTo(input[length..]);
                    length += more;
                    break;
            }
        }

        return length;
    }

    // Returns a description of the error, or null.
    private static string? Check(ReadOnlySpan<byte> message, Span<byte> answer, bool isStream, ulong turn, ref int answered)
    {
        bool isRead = DnsMessage.TryRead(message, out DnsMessage question);
        if (isRead && !AreRecordsFine(question))
        {
            return "a record cannot be read, although it was read before";
        }

        if (!DnsUpstream.IsResponse(message, message) && isRead && question.HasQuestion && (question.Flags & DnsFlags.Response) != 0)
        {
            return "the name of an answer does not match itself";
        }

        DnsResult verdict = Zone.WriteResponse(message, answer, isStream, turn, out int length);
        if (verdict != DnsResult.Answered)
        {
            return length == 0 && (verdict == DnsResult.Ignored || isRead) ? null : "no response, although the message is a query";
        }

        answered++;
        int room = isStream ? answer.Length : question.UdpBytes;
        if (!DnsMessage.TryRead(answer[..length], out DnsMessage reply))
        {
            return "the response is malformed: " + Convert.ToHexStringLower(answer[..length]);
        }

        if (length > room)
        {
            return $"the response has {length} bytes, but the client accepts {room}";
        }

        if (reply.Id != (message[0] << 8 | message[1]) || (reply.Flags & DnsFlags.Response) == 0)
        {
            return "the response does not belong to the query";
        }

        if (reply.HasQuestion && !reply.Question.Name.Matches(question.Question.Name))
        {
            return "the response contains another question";
        }

        if (!AreRecordsFine(reply))
        {
            return "the response contains a malformed record";
        }

        return null;
    }

    private static bool AreRecordsFine(DnsMessage message)
    {
        int count = 0;
        foreach (DnsRecord record in message.Answers)
        {
            count +=
                record.Name.Matches(record.Name) && record.Data.Length >= 0 && (!record.TryGetName(out DnsName name) || name.Matches(name))
                    ? 1
                    : 0;
        }

        return count == message.Answers.Count;
    }
}
