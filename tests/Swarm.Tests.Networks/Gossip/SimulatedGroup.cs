// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Agent.Networking;

namespace Swarm.Tests.Gossip;

/// <summary>
/// Runs gossip members on one thread with simulated time and an unreliable network. Runs are deterministic for a given seed.
/// </summary>
internal sealed class SimulatedGroup(int seed, Action<GossipOptions>? configure = null)
{
    /// <summary>The manager's address. Connections to it are forwarded to a random member.</summary>
    public static readonly IPEndPoint Manager = new(IPAddress.Parse("10.0.1.1"), GossipOptions.DefaultPort);

    private readonly Random _random = new(seed);
    private readonly PriorityQueue<Action, (DateTimeOffset At, long Number)> _events = new();
    private readonly List<(IPEndPoint To, IPEndPoint From, byte[] Message)> _seen = [];
    private long _number;

    public DateTimeOffset Now { get; private set; } = new(2030, 1, 2, 3, 4, 5, TimeSpan.Zero);

    public SortedDictionary<int, SimulatedMember> Members { get; } = [];

    /// <summary>The percentage of packets that are lost, and of connections that fail.</summary>
    public int Loss { get; set; }

    /// <summary>The percentage of messages that are corrupted. Real members would detect this using their encryption keys.</summary>
    public int Corruption { get; set; }

    /// <summary>The percentage of packets that are followed by a replay of an earlier packet.</summary>
    public int Replay { get; set; }

    public TimeSpan MaxDelay { get; set; } = TimeSpan.FromMilliseconds(20);

    /// <summary>Each member's side of a network partition. Members on different sides can't reach each other.</summary>
    public Dictionary<int, int> Sides { get; } = [];

    /// <summary>Called for each packet before it is sent.</summary>
    public Action<SimulatedMember, ReadOnlyMemory<byte>> OnSent { get; set; } = static (_, _) => { };

    public IEnumerable<SimulatedMember> Running => Members.Values.Where(static m => m.Machine is not null);

    public int Next(int bound) => _random.Next(bound);

    public SimulatedMember Add(int number, params string[] networks)
    {
        var member = new SimulatedMember(number);
        Members.Add(number, member);
        member.Networks.UnionWith(networks);
        foreach (string network in networks)
        {
            Put(member, network, "first");
        }

        Start(member);
        return member;
    }

    /// <summary>Sets one of a member's entries.</summary>
    public void Put(SimulatedMember member, string network, string value, string key = "a")
    {
        member.Values[(network, key)] = value;
        SetContent(member);
    }

    public void SetContent(SimulatedMember member)
    {
        if (member.Machine is { } machine)
        {
            machine.SetContent(member.Networks, member.Entries, Now);
            Execute(member);
        }
    }

    public void Start(SimulatedMember member)
    {
        var options = new GossipOptions { Name = member.Name, Address = member.Address };
        configure?.Invoke(options);
        GossipMachine machine = member.Machine = new GossipMachine(options, (ulong)_random.NextInt64());
        machine.SetSeeds([Manager]);
        machine.SetContent(member.Networks, member.Entries, Now);
        machine.Start(Now);
        member.TimerAt = null;
        Execute(member);
    }

    /// <summary>Kills a member without notifying the others.</summary>
    public void Kill(SimulatedMember member) => member.Machine = null;

    public void Leave(SimulatedMember member)
    {
        member.Machine!.Leave(Now);
        Execute(member);
    }

    /// <summary>Delivers a message from outside the group.</summary>
    public void Inject(SimulatedMember member, byte[] message, bool isStream)
    {
        if (member.Machine is { } machine)
        {
            if (isStream)
            {
                machine.OnStream(MaybeCorrupt(message), Now);
            }
            else
            {
                machine.OnPacket(MaybeCorrupt(message), Manager, Now);
            }

            Execute(member);
        }
    }

    public void Run(TimeSpan time)
    {
        DateTimeOffset until = Now + time;
        while (_events.TryPeek(out _, out (DateTimeOffset At, long Number) next) && next.At <= until)
        {
            Now = next.At;
            _events.Dequeue()();
        }

        Now = until;
    }

    public void RunUntil(Func<bool> condition, TimeSpan limit)
    {
        for (TimeSpan elapsed = TimeSpan.Zero; !condition(); elapsed += TimeSpan.FromMilliseconds(100))
        {
            if (elapsed >= limit)
            {
                Assert.Fail($"The condition is still false after {limit}:\n{this}");
            }

            Run(TimeSpan.FromMilliseconds(100));
        }
    }

    /// <summary>
    /// Checks that every running member can reach the others and has their entries. Returns the first discrepancy, or an empty string if
    /// they have converged.
    /// </summary>
    public string FindDifference()
    {
        foreach (SimulatedMember member in Running)
        {
            string expected = string.Join(' ', Running.Where(m => m != member).Select(static m => m.Name).Order(StringComparer.Ordinal));
            string reachable = string.Join(' ', member.Machine!.Members.Where(static m => m.IsReachable).Select(static m => m.Name));
            if (reachable != expected)
            {
                return $"{member.Name} reaches [{reachable}], not [{expected}]";
            }

            foreach (string network in member.Networks)
            {
                string[] content =
                [
                    .. Running
                        .Where(m => m != member && m.Networks.Contains(network))
                        .SelectMany(static m => m.Entries)
                        .Where(e => e.NetworkId == network)
                        .Select(SimulatedMember.Describe)
                        .Order(StringComparer.Ordinal),
                ];
                string[] known = [.. member.Machine.GetEntries(network).Select(SimulatedMember.Describe).Order(StringComparer.Ordinal)];
                if (!known.SequenceEqual(content))
                {
                    return $"{member.Name} has in {network}: missing [{string.Join(' ', content.Except(known))}], "
                        + $"unexpected [{string.Join(' ', known.Except(content))}]";
                }
            }
        }

        return "";
    }

    public override string ToString() => string.Join('\n', Members.Values.Append<object>(FindDifference()));

    private void After(TimeSpan delay, Action work) => _events.Enqueue(work, (Now + delay, ++_number));

    private TimeSpan Delay() => MaxDelay * _random.NextDouble();

    private bool IsConnected(SimulatedMember from, SimulatedMember to) =>
        Sides.GetValueOrDefault(from.Number) == Sides.GetValueOrDefault(to.Number);

    private SimulatedMember? Find(IPEndPoint address) => Running.FirstOrDefault(m => m.Address.Equals(address));

    private void Execute(SimulatedMember member)
    {
        GossipMachine machine = member.Machine!;
        foreach (GossipOutput output in machine.TakeOutputs())
        {
            switch (output)
            {
                case GossipOutput.SendPacket send:
                    OnSent(member, send.Message);
                    Send(member, send.To, send.Message.ToArray());
                    break;
                case GossipOutput.Connect connect:
                    Connect(member, machine, connect);
                    break;
                case GossipOutput.NameInUse:
                    member.Name = $"member{member.Number:D2}-{++member.Renamed}";
                    After(TimeSpan.Zero, () => Start(member));
                    break;
            }
        }

        if (machine.NextTimer is { } next && next != member.TimerAt)
        {
            member.TimerAt = next;
            After(next > Now ? next - Now : TimeSpan.Zero, () =>
            {
                if (member.Machine == machine && machine.NextTimer <= Now)
                {
                    machine.OnTimer(Now);

                    // A timer that is still due would make the member spin at 100% CPU.
                    Assert.False(machine.NextTimer <= Now, "a timer is due again at the same time");
                    Execute(member);
                }
            });
        }
    }

    private void Send(SimulatedMember from, IPEndPoint to, byte[] message)
    {
        if (Find(to) is { } receiver && IsConnected(from, receiver) && _random.Next(100) >= Loss)
        {
            Deliver(to, from.Address, message);
        }

        if (Replay > 0)
        {
            _seen.Add((to, from.Address, message));
            if (_seen.Count > 1000)
            {
                _seen.RemoveAt(_random.Next(_seen.Count));
            }
        }

        if (_random.Next(100) < Replay)
        {
            (IPEndPoint oldTo, IPEndPoint oldFrom, byte[] old) = _seen[_random.Next(_seen.Count)];
            Deliver(oldTo, oldFrom, old);
        }
    }

    private void Deliver(IPEndPoint to, IPEndPoint from, byte[] message) => After(Delay(), () =>
        {
            if (Find(to) is { } receiver)
            {
                receiver.Machine!.OnPacket(MaybeCorrupt(message), from, Now);
                Execute(receiver);
            }
        });

    private void Connect(SimulatedMember from, GossipMachine machine, GossipOutput.Connect connect) => After(Delay(), () =>
        {
            SimulatedMember[] others = [.. Running.Where(m => m != from && IsConnected(from, m))];
            SimulatedMember? to;
            if (!connect.To.Equals(Manager))
            {
                to = Find(connect.To);
            }
            else if (others.Length > 0)
            {
                to = others[_random.Next(others.Length)];
            }
            else
            {
                to = from;
            }

            ReadOnlyMemory<byte>? response = null;
            if (to?.Machine is not null && IsConnected(from, to) && _random.Next(100) >= Loss)
            {
                response = to.Machine.OnStream(MaybeCorrupt(connect.Message.ToArray()), Now) ?? ReadOnlyMemory<byte>.Empty;
                Execute(to);
            }

            After(response is null ? connect.Timeout : Delay(), () =>
            {
                if (from.Machine == machine)
                {
                    machine.OnConnectionCompleted(connect.Id, response, Now);
                    Execute(from);
                }
            });
        });

    private byte[] MaybeCorrupt(byte[] message)
    {
        if (_random.Next(100) >= Corruption || message.Length == 0)
        {
            return message;
        }

        byte[] copy = _random.Next(4) == 0 ? message[.._random.Next(message.Length)] : [.. message];
        for (int i = _random.Next(3); i >= 0 && copy.Length > 0; i--)
        {
            copy[_random.Next(copy.Length)] = (byte)_random.Next(256);
        }

        return copy;
    }
}
