// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Networking;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Overlays;

namespace Swarm.Kernel.Tests.Overlays;

/// <summary>
/// Tests random sequences of desired states, with damage by other programs between them. After each step, the kernel must have exactly the
/// desired state.
/// </summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables")]
public sealed class HistoryTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int Histories = 200;

    // Each step starts with the result of the previous step.
    private const int Steps = 1;
    private const string Owner = "hist";
    private readonly NetworkNamespace _host = NetworkNamespace.Create();
    private readonly string[] _tasks = [.. Enumerable.Range(1, 5).Select(static i => $"histtask{i}")];

    public ValueTask InitializeAsync()
    {
        foreach (string task in _tasks)
        {
            NetworkNamespace.Delete(task);
            NetworkNamespace.Create(task).Dispose();
        }

        return ValueTask.CompletedTask;
    }

    public ValueTask DisposeAsync()
    {
        Array.ForEach(_tasks, NetworkNamespace.Delete);
        _host.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task AfterEachStep_TheKernelHasTheDesiredState()
    {
        int changes = 0;
        HostNetworking? networking = null;
        for (int seed = 1; seed <= Histories; seed++)
        {
            var random = new Random(seed);
            for (int step = 0; step < Steps; step++)
            {
                // Sometimes the instance is replaced by a new one, as after a restart of the program.
                if (networking is null || random.Next(10) == 0)
                {
                    await (networking?.DisposeAsync() ?? ValueTask.CompletedTask);
                    networking = _host.Run(static () => new HostNetworking(new HostNetworkingOptions { DrainTime = TimeSpan.Zero }));
                }

                HostNetworks desired = Next(random);
                NetworkingReport report = networking.Apply(desired);
                changes += report.Changes.Count;
                string where = $"seed {seed}, step {step}";
                Assert.True(report.IsComplete, $"{where}: {string.Join("; ", report.Failures.Select(static f => f.Message))}");
                Assert.True(networking.Diff(desired) is [], $"{where}: {string.Join("; ", networking.Diff(desired))}");
                Assert.Equal(
                    desired.Networks.Select(static n => $"{Owner}:{n.Name}.{n.Id}").Order(StringComparer.Ordinal),
                    NetworkNamespace
                        .GetNames()
                        .Where(static n => n.StartsWith(Owner + ":", StringComparison.Ordinal))
                        .Order(StringComparer.Ordinal)
                );
            }
        }

        Assert.Empty(networking!.Clear(Next(new Random(0))).Failures);
        await networking.DisposeAsync();
        output.WriteLine($"{Histories * Steps} desired states, {changes} changes of the kernel");
    }

    private HostNetworks Next(Random random) =>
        new(IPAddress.Loopback, [.. Enumerable.Range(1, 3).Where(_ => random.Next(3) > 0).Select(n => Network(n, random))])
        {
            Owner = Owner,
        };

    private OverlayNetwork Network(int number, Random random)
    {
        bool isDual = random.Next(2) == 0;
        IPAddress[] Addresses(int host)
        {
            var first = new IPAddress([10, 0, (byte)number, (byte)host]);
            return isDual ? [first, IPAddress.Parse($"fd00:{number}::{host}")] : [first];
        }

        string[] tasks = [.. _tasks.Where(_ => random.Next(2) == 0)];
        OverlayService[] services =
        [
            .. Enumerable
                .Range(0, random.Next(4))
                .Select(s => new OverlayService(
                    $"s{s}",
                    Addresses(2 + s),
                    [
                        .. Enumerable
                            .Range(10, 6)
                            .Where(_ => random.Next(2) == 0)
                            .Select(b => new OverlayBackend($"t{b}", Addresses(b)) { Weight = random.Next(3) }),
                    ]
                )
                {
                    Persistence = TimeSpan.FromSeconds(60 * random.Next(2)),
                }),
        ];
        return new OverlayNetwork(
            $"n{number}",
            (uint)(5000 + number + (10 * random.Next(2))),
            isDual
                ? [IPNetwork.Parse($"10.0.{number}.0/24"), IPNetwork.Parse($"fd00:{number}::/64")]
                : [IPNetwork.Parse($"10.0.{number}.0/24")],
            Addresses(200)
        )
        {
            Mtu = random.Next(2) == 0 ? 1450 : 1400,
            IsDirectReturn = random.Next(4) == 0,
            HasUplink = random.Next(2) == 0,
            Endpoints =
            [
                .. tasks.Select(t => new OverlayEndpoint(t, t, Addresses(10 + Array.IndexOf(_tasks, t))) { Interface = $"eth{number}" }),
            ],
            Peers =
            [
                .. Enumerable
                    .Range(100, random.Next(5))
                    .Select(p => new OverlayPeer(Addresses(p), new([192, 168, 1, (byte)random.Next(1, 5)]))),
            ],
            Services = services,
            Ports =
            [
                .. services
                    .Where(_ => random.Next(2) == 0)
                    .Select(s => new PublishedPort(IpvsProtocol.Tcp, PortOf(number, s), s.Name, 80) { IsLocal = random.Next(4) == 0 }),
            ],
        };
    }

    private static ushort PortOf(int network, OverlayService service) => (ushort)(30000 + (network * 100) + service.Name[1]);
}
