// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Testing;

/// <summary>
/// Simulates latency, message loss, connection resets and partitions between hosts. A host can always reach itself. Use it only from the
/// <see cref="SimulationLoop"/> thread.
/// </summary>
public sealed class SimulatedNetwork : ILinkPolicy
{
    private readonly SimulationLoop _loop;
    private readonly SeededRandom _random;
    private readonly SortedSet<(string From, string To)> _cut = [];
    private readonly HashSet<(string Client, string Server)> _blocked = [];
    private readonly Dictionary<(string From, string To), int> _sizeLimits = [];
    private readonly SortedSet<string> _isolated = new(StringComparer.Ordinal);

    /// <summary>Creates a network without partitions.</summary>
    /// <param name="options">
    /// The latency and fault settings, or null to use the defaults. They can be changed during the simulation.
    /// </param>
    public SimulatedNetwork(SimulationLoop loop, SimulatedNetworkOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(loop);
        _loop = loop;
        _random = loop.ForkRandom();
        Options = options ?? new SimulatedNetworkOptions();
        Options.Validate();
    }

    /// <summary>Gets the latency and fault settings, which can be changed during the simulation.</summary>
    public SimulatedNetworkOptions Options { get; }

    /// <summary>Gets the number of messages that were sent.</summary>
    public long Sent { get; private set; }

    /// <summary>Gets the number of messages that were lost, randomly or because of a partition.</summary>
    public long Lost { get; private set; }

    /// <summary>Cuts the link between two hosts, in both directions.</summary>
    /// <param name="a">The name of one host.</param>
    /// <param name="b">The name of the other host.</param>
    public void Cut(string a, string b)
    {
        CutOneWay(a, b);
        CutOneWay(b, a);
    }

    /// <summary>Cuts the link from one host to another. The other direction still works.</summary>
    /// <param name="from">The name of the host whose messages are lost.</param>
    /// <param name="to">The name of the host that no longer receives them.</param>
    public void CutOneWay(string from, string to)
    {
        _cut.Add((from, to));
        _loop.Trace.Record($"{_loop.Now:O} cut {from} {to}");
    }

    /// <summary>Blocks the connections that one host opens to another, as a firewall does. Connections opened the other way still work.</summary>
    /// <param name="client">The name of the host that can no longer connect. Its open connections go silent, too.</param>
    /// <param name="server">The name of the host whose port is blocked.</param>
    public void BlockConnections(string client, string server)
    {
        _blocked.Add((client, server));
        _loop.Trace.Record($"{_loop.Now:O} block {client} {server}");
    }

    /// <summary>Drops large messages in one direction, as an MTU black hole does. A connection works until its first large message.</summary>
    /// <param name="from">The name of the sender.</param>
    /// <param name="to">The name of the receiver.</param>
    /// <param name="maxBytes">The size of the largest message that still arrives.</param>
    public void DropLargeMessages(string from, string to, int maxBytes)
    {
        _sizeLimits[(from, to)] = maxBytes;
        _loop.Trace.Record($"{_loop.Now:O} limit {from} {to} {maxBytes}");
    }

    /// <summary>Disconnects a host from all others.</summary>
    /// <param name="host">The name of the host.</param>
    public void Isolate(string host)
    {
        _isolated.Add(host);
        _loop.Trace.Record($"{_loop.Now:O} isolate {host}");
    }

    /// <summary>Removes all partitions, connection blocks and size limits.</summary>
    public void Heal()
    {
        _cut.Clear();
        _blocked.Clear();
        _sizeLimits.Clear();
        _isolated.Clear();
        _loop.Trace.Record($"{_loop.Now:O} heal");
    }

    /// <summary>Heals the network and disables random message loss and connection resets.</summary>
    public void StopFaults()
    {
        Heal();
        Options.LossProbability = 0;
        Options.ResetProbability = 0;
    }

    LinkDecision ILinkPolicy.Decide(string from, string to, int size) => Decide(from, to, size);

    bool ILinkPolicy.IsBlocked(string client, string server) => _blocked.Contains((client, server));

    internal void Reconnect(string host) => _isolated.Remove(host);

    internal LinkDecision Decide(string from, string to, int size)
    {
        if (from == to)
        {
            return LinkDecision.Deliver();
        }

        Sent++;
        // Always draw all three numbers, so that changing one probability doesn't shift the random sequence.
        TimeSpan delay = _random.NextTimeSpan(Options.MinDelay, Options.MaxDelay);
        double loss = _random.NextDouble();
        double reset = _random.NextDouble();
        bool isCut = _isolated.Contains(from) || _isolated.Contains(to) || _cut.Contains((from, to));
        if (isCut || size > _sizeLimits.GetValueOrDefault((from, to), int.MaxValue) || loss < Options.LossProbability)
        {
            Lost++;
            return LinkDecision.Drop();
        }

        return reset < Options.ResetProbability ? LinkDecision.Reset(delay) : LinkDecision.Deliver(delay);
    }
}
