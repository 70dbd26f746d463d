// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Hosting.Tests.Claims;

namespace Swarm.Hosting.Tests;

/// <summary>Tests broadcasts on a partly broken network. Hosts 0 to 2 are managers, and the others are workers.</summary>
public sealed class BroadcastDetourTests : IDisposable
{
    private const int Mtu = 1450;

    private readonly ClaimWorld _world = new() { Application = static node => node.AddBroadcast() };
    private readonly Dictionary<int, List<Note>> _received = [];
    private readonly List<int> _gaps = [];
    private int _rounds;

    public void Dispose() => _world.Dispose();

    // nats-server#4681, #6051
    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(3, "01")]
    [InlineData(5, "03")]
    [InlineData(5, "01 02")] // Only workers connect the two sides.
    [InlineData(5, "31 32 40 42")] // The workers share no manager.
    [InlineData(5, "01 02 12 32 40")] // A chain: 0, 3, 1, 4, 2.
    public void PartialPartition_EveryHostHearsEverything(int hosts, string cuts)
    {
        Start(hosts);

        Cut(cuts);

        AssertDeliveryAndRecovery();
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(true)]
    [InlineData(false)]
    public void OneWayFirewall_EveryHostHearsEverything(bool inbound)
    {
        Start();

        BreakPaths(host: 0, inbound, _world.Network.BlockConnections);

        AssertDeliveryAndRecovery();
    }

    [Fact]
    public void AllConnectionsAreBlackHoled_EveryHostHearsEverything()
    {
        Start();

        _world.Machines.ForEach(client => _world.Machines.FindAll(m => m != client).ForEach(m => _world.BlackHoleConnections(client, m)));

        AssertDelivery(seconds: 12);
        Assert.Empty(_gaps);
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(0, 1)]
    [InlineData(0, 3)]
    [InlineData(3, 0)]
    public void MtuBlackHoleOnOnePath_EveryHostHearsEverything(int from, int to)
    {
        Start();

        DropLargeMessages(_world.Machines[from].Name, _world.Machines[to].Name);

        AssertDeliveryAndRecovery(bytes: 2 * Mtu);
    }

    // A relay does not echo messages, so the only worker cannot see that the relay it publishes through fails to pass them on.
    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(0, true)]
    [InlineData(1, true)]
    [InlineData(2, true)]
    public void RelayHasAnMtuBlackHole_TheOtherHostsHearEachOther(int relay, bool inbound)
    {
        Start(hosts: 4);
        _received.Remove(relay);

        BreakPaths(relay, inbound, DropLargeMessages);

        AssertDelivery(seconds: 25, bytes: 2 * Mtu, maxDelay: 9);
    }

    // redis#10862
    [Fact]
    public void SenderCannotSendLargeMessages_ReceiversNameIt_UntilItHeals()
    {
        Start();
        BreakPaths(host: 3, inbound: false, DropLargeMessages);
        Talk(seconds: 10, bytes: 2 * Mtu);

        for (int i = 0; i < 15; i++)
        {
            Assert.StartsWith($"broadcasts from {_world.Machines[3].Name} are not arriving", GetProblem(4), StringComparison.Ordinal);
            Talk(seconds: 1, bytes: 2 * Mtu);
        }

        Assert.Contains(4, _gaps);
        _world.StopFaults();
        _world.RunFor(5);
        Assert.Empty(GetProblem(4));
    }

    [Fact]
    public void Detour_IsDegraded_AndNamesTheManager()
    {
        Start();
        Cut("14");

        Talk(seconds: 12);

        HealthCheckResult health = _world.Machines[4].Health;
        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Contains(
            $"detour: this host cannot reach manager {_world.Machines[1].Endpoint}",
            health.Description,
            StringComparison.Ordinal
        );
        Assert.Empty(GetProblem(3));
    }

    [Fact]
    public void NoPathExists_HealthNamesTheManager()
    {
        Start();
        Cut("01 02 04 31 32");

        Talk(seconds: 12);

        Assert.StartsWith("broadcasts may be missing", GetProblem(3), StringComparison.Ordinal);
        Assert.Contains(_world.Machines[1].Endpoint, GetProblem(3), StringComparison.Ordinal);
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(3)]
    [InlineData(4)]
    public void ForwarderDies_AnotherTakesOver(int worker)
    {
        Start();
        Cut("01 02");
        Talk(seconds: 10);

        _world.Kill(_world.Machines[worker], silently: true);
        _received.Remove(worker);

        AssertDelivery(seconds: 10);
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(true)]
    [InlineData(false)]
    public void IdleSenderBehindADetour_CausesAGapOnlyIfItCrashes(bool crashes)
    {
        Start();
        Cut("31 32 40 42");
        Talk(seconds: 5);
        _world.RunFor(20);
        Assert.Empty(_gaps);

        if (crashes)
        {
            _world.Kill(_world.Machines[3], silently: true);
        }
        else
        {
            _world.Stop(_world.Machines[3]);
        }

        _world.RunFor(12);

        Assert.Equal(crashes, _gaps.Contains(4));
    }

    [Fact]
    public void ManagerStopsAndReturns_NoBroadcastProblemIsReported()
    {
        Start();
        _world.Stop(_world.Machines[1]);
        _received.Remove(1);
        Talk(seconds: 20);
        _world.PowerOnAll();
        Talk(seconds: 12);

        Assert.Equal(0, _world.Logged("broadcasts"));
        Assert.Empty(_gaps);
    }

    [Fact]
    public void LivenessRule_AcceptsADetour_AndRejectsAnIsolatedHost()
    {
        var broadcast = new SimulatedBroadcast(_world.Loop, static () => true);
        _world.Application = broadcast.AddTo;
        _world.Start(hosts: 3).RunFor(10);
        DateTimeOffset since = _world.Loop.Now;

        Cut("01");
        _world.RunFor(15);
        broadcast.RequireDelivered(_world.Machines, since);
        Assert.Null(broadcast.Violation);

        Cut("02");
        _world.RunFor(15);
        broadcast.RequireDelivered(_world.Machines, since);
        Assert.NotNull(broadcast.Violation);
    }

    private void Start(int hosts = 5)
    {
        _world.Start(hosts: 1).TrustWorkers().Start(hosts).RunFor(10);
        foreach (int host in Enumerable.Range(0, hosts))
        {
            List<Note> received = _received[host] = [];
            GetTopic(host).Subscribe((note, _) => AddAsync(received, note), _ => AddAsync(_gaps, host));
        }

        Talk(seconds: 2);

        static Task AddAsync<T>(List<T> list, T item)
        {
            list.Add(item);
            return Task.CompletedTask;
        }
    }

    private void Cut(string pairs)
    {
        foreach (string pair in pairs.Split(' '))
        {
            _world.Network.Cut(_world.Machines[pair[0] - '0'].Name, _world.Machines[pair[1] - '0'].Name);
        }
    }

    private void BreakPaths(int host, bool inbound, Action<string, string> fault)
    {
        string name = _world.Machines[host].Name;
        foreach (string other in _world.Machines.Select(static machine => machine.Name).Except([name]))
        {
            fault(inbound ? other : name, inbound ? name : other);
        }
    }

    private void DropLargeMessages(string from, string to) => _world.Network.DropLargeMessages(from, to, Mtu);

    private void Talk(int seconds, int bytes = 0)
    {
        for (int i = 0; i < seconds; i++, _rounds++)
        {
            foreach (int host in _received.Keys)
            {
                GetTopic(host).Publish(new Note(host, _rounds, new string('x', bytes)));
            }

            _world.RunFor(1);
        }
    }

    private void AssertDelivery(int seconds, int bytes = 0, int maxDelay = 5)
    {
        for (int i = 0; i < seconds; i++)
        {
            Talk(seconds: 1, bytes);
            int due = Math.Max(0, _rounds + 1 - maxDelay);
            foreach (int sender in _received.Keys)
            {
                Assert.All(_received.Values, notes =>
                    Assert.Equal(
                        Enumerable.Range(0, due),
                        notes.Where(note => note.Sender == sender).Select(static note => note.Round).Take(due)
                    )
                );
            }
        }
    }

    // The fault outlasts the relays' retention, so healing cannot make up for a missing detour.
    private void AssertDeliveryAndRecovery(int bytes = 0)
    {
        AssertDelivery(seconds: 25, bytes);
        _world.StopFaults();
        AssertDelivery(seconds: 5);
        Assert.All(_received.Keys, host => Assert.Empty(GetProblem(host)));
        _world.RunFor(10);
        Assert.Empty(_gaps);
    }

    private string GetProblem(int host) =>
        string.Concat(_world.Machines[host].Program.Services.GetRequiredService<BroadcastRunner>().Problems);

    private IBroadcastTopic<Note> GetTopic(int host) =>
        _world.Machines[host].Program.Services.GetRequiredService<IClusterBroadcast>().GetTopic<Note>("notes");

    private sealed record Note(int Sender, int Round, string Padding);
}
