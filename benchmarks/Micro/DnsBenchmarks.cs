// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Runtime.Versioning;
using BenchmarkDotNet.Attributes;
using Swarm.Networking.Dns;

namespace Micro;

/// <summary>Measures how long it takes to answer a DNS query for a name on a network, excluding socket I/O.</summary>
[MemoryDiagnoser]
[SupportedOSPlatform("linux")]
public class DnsBenchmarks
{
    private readonly byte[] _answer = new byte[4096];
    private DnsZone _zone = DnsZone.Empty;
    private byte[] _query = [];
    private ulong _turn;

    /// <summary>The queried name: one with a single address, one with ten, a network-qualified name, and an unknown name.</summary>
    [Params("service500", "tasks.service500", "service500.backend", "www.example.com")]
    public string Name { get; set; } = "";

    /// <summary>Creates 1,000 services with 10 tasks each.</summary>
    [GlobalSetup]
    public void Setup()
    {
        _zone = new DnsZone([Network()]);
        byte[] query = new byte[300];
        var writer = new DnsWriter(query, 1, DnsFlags.RecursionDesired);
        writer.TryAddQuestion(DnsName.Create(Name), DnsRecordType.A);
        writer.TryAddEdns(1232);
        _query = query[..writer.Length];
    }

    [Benchmark]
    public bool Answer() => _zone.WriteResponse(_query, _answer, isStream: false, _turn++, out _) == DnsResult.Answered;

    private static DnsNetwork Network() =>
        new(
            "backend",
            Enumerable
                .Range(0, 1000)
                .Select(static s =>
                {
                    string name = "service" + s.ToString(CultureInfo.InvariantCulture);
                    return new DnsService(
                        name,
                        [
                            .. Enumerable
                                .Range(0, 10)
                                .Select(t => new DnsTask(
                                    string.Create(CultureInfo.InvariantCulture, $"{name}.{t}.x"),
                                    [new IPAddress([10, 1, (byte)(s / 10), (byte)(s % 10 * 10 + t)])]
                                )),
                        ]
                    )
                    {
                        VirtualAddresses = [new IPAddress([10, 0, (byte)(s >> 8), (byte)s])],
                    };
                })
        );
}
