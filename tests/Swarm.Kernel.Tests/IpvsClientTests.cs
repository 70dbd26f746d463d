// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Netlink;

namespace Swarm.Kernel.Tests;

/// <summary>
/// Tests the client against the kernel's IPVS, in a separate network namespace per test, and compares the results with <c>ipvsadm</c>.
/// </summary>
public sealed class IpvsClientTests : IDisposable
{
    private const int Exists = 17;
    private const int NoService = 3;
    private const int NoDestination = 2;
    private static readonly IPAddress Virtual = IPAddress.Parse("10.9.0.100");
    private readonly NetworkNamespace _namespace = NetworkNamespace.Create();
    private readonly IpvsClient _ipvs;

    public IpvsClientTests()
    {
        // IPVS accepts destinations only if a link in the namespace has an address.
        _namespace.Run(static () => Programs.Output("ip", "link", "set", "lo", "up"));
        _ipvs = _namespace.Run(static () => new IpvsClient());
    }

    public static TheoryData<string> Schedulers => ["rr", "wrr", "lc", "wlc", "lblc", "lblcr", "dh", "sh", "sed", "nq", "fo", "ovf", "mh"];

    public void Dispose()
    {
        _ipvs.Dispose();
        _namespace.Dispose();
    }

    [Fact]
    public void Probe_SaysAvailable_AndInfoNamesTheVersion()
    {
        Assert.Equal(IpvsSupport.Available, _namespace.Run(IpvsClient.Probe));
        Assert.Equal(new Version(1, 2, 1), _ipvs.GetInfo().Version);
        Assert.True(_ipvs.GetInfo().ConnectionTableSize >= 256);
    }

    [Theory]
    [InlineData(IpvsProtocol.Tcp, "10.9.0.100", "10.9.0.11")]
    [InlineData(IpvsProtocol.Udp, "10.9.0.100", "10.9.0.11")]
    [InlineData(IpvsProtocol.Sctp, "10.9.0.100", "10.9.0.11")]
    [InlineData(IpvsProtocol.Tcp, "fd00::100", "fd00::11")]
    public void ServiceByAddress_ReadsBackAsItWasMade(IpvsProtocol protocol, string address, string destination)
    {
        var service = new IpvsService(IpvsServiceKey.ByAddress(protocol, IPAddress.Parse(address), 80))
        {
            Scheduler = "wrr",
            Persistence = TimeSpan.FromSeconds(300),
            PersistencePrefix = address.Contains(':', StringComparison.Ordinal) ? 64 : 24,
        };
        var desired = new IpvsDestination(IPAddress.Parse(destination), 8080)
        {
            Weight = 7,
            Forwarding = IpvsForwarding.Masquerade,
            UpperThreshold = 100,
            LowerThreshold = 50,
        };
        _ipvs.Add(service);
        _ipvs.Add(service.Key, desired);

        Assert.Equal(service, Assert.Single(_ipvs.GetServices()).Service);
        Assert.Equal(desired, Assert.Single(_ipvs.GetDestinations(service.Key)).Destination);
    }

    [Theory]
    [Level(TestLevel.Smoke)]
    [InlineData(AddressFamily.InterNetwork)]
    [InlineData(AddressFamily.InterNetworkV6)]
    public void ServiceByMark_ReadsBackAsItWasMade(AddressFamily family)
    {
        var service = new IpvsService(IpvsServiceKey.ByMark(256, family));
        IPAddress at = family == AddressFamily.InterNetwork ? Virtual : IPAddress.Parse("fd00::5");
        _ipvs.Add(service);
        _ipvs.Add(service.Key, new IpvsDestination(at, 0) { Forwarding = IpvsForwarding.DirectRoute });

        Assert.Equal(service, Assert.Single(_ipvs.GetServices()).Service);
        Assert.Equal(IpvsForwarding.DirectRoute, Assert.Single(_ipvs.GetDestinations(service.Key)).Destination.Forwarding);
    }

    [Fact]
    public void DestinationsOfAllServices_AreTheSameAsThoseOfEach()
    {
        (IpvsServiceKey Key, string[] Destinations)[] desired =
        [
            (IpvsServiceKey.ByAddress(IpvsProtocol.Tcp, Virtual, 80), ["10.9.0.11", "10.9.0.12"]),
            (IpvsServiceKey.ByAddress(IpvsProtocol.Udp, IPAddress.Parse("fd00::100"), 53), ["fd00::11"]),
            (IpvsServiceKey.ByMark(0xabcdef), ["10.9.0.11", "10.9.0.13"]),
            (IpvsServiceKey.ByMark(0xabcdef, AddressFamily.InterNetworkV6), ["fd00::11", "fd00::12"]),
            (IpvsServiceKey.ByMark(7), []),
        ];
        IpvsForwarding[] ways = [IpvsForwarding.Masquerade, IpvsForwarding.DirectRoute, IpvsForwarding.Tunnel];
        IpvsBatch batch = _ipvs.CreateBatch();
        int number = 0;
        foreach ((IpvsServiceKey key, string[] destinations) in desired)
        {
            batch.Add(new IpvsService(key) { Scheduler = "wrr", Persistence = TimeSpan.FromSeconds(number * 60) });
            foreach (string at in destinations)
            {
                IpvsForwarding way = ways[number++ % ways.Length];
                ushort port = key.Address is null || way != IpvsForwarding.Masquerade ? key.Port : (ushort)8080;
                batch.Add(key, new IpvsDestination(IPAddress.Parse(at), port) { Weight = number * 1000, Forwarding = way });
            }
        }

        _ipvs.Apply(batch);

        IReadOnlyList<(IpvsServiceKey Service, IpvsDestination Destination)> all = _ipvs.GetDestinations([
            .. desired.Select(static w => w.Key),
            IpvsServiceKey.ByMark(8),
            IpvsServiceKey.ByMark(8, AddressFamily.InterNetworkV6),
        ]);
        Assert.Equal(
            desired.SelectMany(w => _ipvs.GetDestinations(w.Key).Select(d => (w.Key, d.Destination))).ToHashSet(),
            all.ToHashSet()
        );
        Assert.Equal(number, all.Count);
    }

    [Fact]
    public void DestinationsOfAllServices_AreWhole_WhateverOtherNamespacesHave()
    {
        using NetworkNamespace other = NetworkNamespace.Create();
        other.Run(static () => Programs.Output("ip", "link", "set", "lo", "up"));
        using IpvsClient others = other.Run(static () => new IpvsClient());
        IpvsBatch batch = _ipvs.CreateBatch();
        IpvsServiceKey[] services = [.. Enumerable.Range(1, 200).Select(static mark => IpvsServiceKey.ByMark((uint)mark))];
        foreach (IpvsServiceKey service in services)
        {
            // One service has more destinations than fit into one response.
            batch.Add(new IpvsService(service));
            for (int i = 1; i <= (service.Mark == 100 ? 200 : 5); i++)
            {
                batch.Add(service, new IpvsDestination(new IPAddress([10, 9, 1, (byte)i]), 0));
            }
        }

        others.Apply(batch);
        _ipvs.Apply(batch);

        Assert.Equal(200 + (199 * 5), _ipvs.GetDestinations(services).Distinct().Count());
    }

    [Theory]
    [MemberData(nameof(Schedulers))]
    public void Schedulers_AreTakenByName(string scheduler)
    {
        _ipvs.Add(new IpvsService(Web()) { Scheduler = scheduler });
        Assert.Equal(scheduler, Assert.Single(_ipvs.GetServices()).Service.Scheduler);
    }

    [Fact]
    public void Ipvsadm_SeesTheSame()
    {
        _ipvs.Add(new IpvsService(Web()) { Scheduler = "wlc" });
        _ipvs.Add(Web(), new IpvsDestination(IPAddress.Parse("10.9.0.11"), 8080) { Weight = 3 });
        _ipvs.Add(new IpvsService(IpvsServiceKey.ByMark(257)) { Persistence = TimeSpan.FromSeconds(60) });

        string[] rules = _namespace.Run(static () => Programs.Output("ipvsadm", "-S", "-n"));

        Assert.Equal(
            ["-A -t 10.9.0.100:80 -s wlc", "-a -t 10.9.0.100:80 -r 10.9.0.11:8080 -m -w 3", "-A -f 257 -s rr -p 60"],
            rules.Order(StringComparer.Ordinal).OrderBy(static r => r.Contains("-f", StringComparison.Ordinal))
        );
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public void Changes_OfWhatIsThere_AndRemoval()
    {
        var one = new IpvsDestination(IPAddress.Parse("10.9.0.11"), 8080);
        _ipvs.Add(new IpvsService(Web()));
        _ipvs.Add(Web(), one);
        _ipvs.Update(new IpvsService(Web()) { Scheduler = "sh", Options = IpvsServiceOptions.Scheduler1 });
        _ipvs.Update(Web(), one with { Weight = 0 });

        IpvsService changed = Assert.Single(_ipvs.GetServices()).Service;
        Assert.Equal(("sh", IpvsServiceOptions.Scheduler1), (changed.Scheduler, changed.Options));
        Assert.Equal(0, Assert.Single(_ipvs.GetDestinations(Web())).Destination.Weight);

        _ipvs.Remove(Web(), one);
        Assert.Empty(_ipvs.GetDestinations(Web()));
        _ipvs.Remove(Web());
        Assert.Empty(_ipvs.GetServices());
    }

    [Fact]
    public void WhatTheKernelRejects_SaysWhatAndWhy()
    {
        var destination = new IpvsDestination(IPAddress.Parse("10.9.0.11"), 8080);
        Assert.Equal(NoService, Assert.Throws<NetlinkException>(() => _ipvs.Add(Web(), destination)).Errno);
        _ipvs.Add(new IpvsService(Web()));
        NetlinkException twice = Assert.Throws<NetlinkException>(() => _ipvs.Add(new IpvsService(Web())));
        Assert.Equal(Exists, twice.Errno);
        Assert.StartsWith("cannot add the IPVS service tcp 10.9.0.100:80: ", twice.Message, StringComparison.Ordinal);
        NetlinkException absent = Assert.Throws<NetlinkException>(() => _ipvs.Remove(Web(), destination));
        Assert.Equal(NoDestination, absent.Errno);
        Assert.StartsWith(
            "cannot remove the IPVS destination 10.9.0.11 port 8080 of tcp 10.9.0.100:80: ",
            absent.Message,
            StringComparison.Ordinal
        );
        Assert.Throws<NetlinkException>(() => _ipvs.Add(new IpvsService(IpvsServiceKey.ByMark(9)) { Scheduler = "nonesuch" }));
    }

    [Fact]
    public void Batch_GoesOnAfterARejection_AndNamesEach()
    {
        IpvsBatch batch = _ipvs.CreateBatch();
        for (uint mark = 1; mark <= 300; mark++)
        {
            // Every hundredth service is added twice.
            batch.Add(new IpvsService(IpvsServiceKey.ByMark(mark)));
            _ = mark % 100 == 0 ? batch.Add(new IpvsService(IpvsServiceKey.ByMark(mark))) : batch;
        }

        var failures = new List<NetlinkFailure>();
        _ipvs.Apply(batch, failures);

        Assert.Equal(300, _ipvs.GetServices().Count);
        Assert.Equal([(100, Exists), (201, Exists), (302, Exists)], failures.Select(static f => (f.Index, f.Errno)));
        Assert.Equal(("add the IPVS service", "mark 200"), batch.Describe(201));
    }

    [Fact]
    public void Timeouts_AreSetOneByOne_AndFlushRemovesAll()
    {
        _ipvs.SetTimeouts(new IpvsTimeouts(TimeSpan.FromSeconds(100), TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(30)));
        _ipvs.SetTimeouts(new IpvsTimeouts(TimeSpan.Zero, TimeSpan.FromSeconds(21), TimeSpan.Zero));
        Assert.Equal(new IpvsTimeouts(TimeSpan.FromSeconds(100), TimeSpan.FromSeconds(21), TimeSpan.FromSeconds(30)), _ipvs.GetTimeouts());

        _ipvs.Add(new IpvsService(Web()));
        _ipvs.Flush();
        Assert.Empty(_ipvs.GetServices());
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public void Connections_AreBalanced_Counted_AndListed()
    {
        // Client, balancer and servers are in one namespace. The servers listen on loopback addresses.
        _namespace.Run(static () => Programs.Output("ip", "addr", "add", "10.9.0.100/32", "dev", "lo"));
        using TcpListener one = Listen("127.0.0.11");
        using TcpListener two = Listen("127.0.0.12");
        _ipvs.Add(new IpvsService(Web()));
        _ipvs.Add(Web(), new IpvsDestination(IPAddress.Parse("127.0.0.11"), 80));
        _ipvs.Add(Web(), new IpvsDestination(IPAddress.Parse("127.0.0.12"), 80));

        Socket[] calls =
        [
            .. Enumerable
                .Range(0, 6)
                .Select(_ =>
                    _namespace.Run(static () =>
                    {
                        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                        socket.Connect(Virtual, 80);
                        return socket;
                    })
                ),
        ];

        // The kernel updates its counters every two seconds.
        ulong[] connections = [];
        SpinWait.SpinUntil(
            () =>
                (connections = [.. _ipvs.GetDestinations(Web()).Select(static d => d.Statistics.Connections)]).Sum(static c => (long)c)
                == 6,
            TestLimits.Hang
        );
        Assert.Equal([3UL, 3UL], connections);
        Assert.Equal([3U, 3U], _ipvs.GetDestinations(Web()).Select(static d => d.ActiveConnections));
        Assert.Equal(6UL, Assert.Single(_ipvs.GetServices()).Statistics.Connections);
        IReadOnlyList<IpvsConnection> listed = _ipvs.GetConnections();
        Assert.Equal(6, listed.Count);
        Assert.All(listed, static c => Assert.Equal((new IPEndPoint(Virtual, 80), "ESTABLISHED"), (c.Service, c.State)));
        _ipvs.ResetStatistics();
        Assert.Equal(0UL, Assert.Single(_ipvs.GetServices()).Statistics.Connections);
        Array.ForEach(calls, static call => call.Dispose());
    }

    private static IpvsServiceKey Web() => IpvsServiceKey.ByAddress(IpvsProtocol.Tcp, Virtual, 80);

    private TcpListener Listen(string address) =>
        _namespace.Run(() =>
        {
            var listener = new TcpListener(IPAddress.Parse(address), 80);
            listener.Start();
            return listener;
        });
}
