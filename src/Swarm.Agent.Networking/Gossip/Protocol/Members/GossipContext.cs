// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Agent.Networking;

/// <summary>State shared by the components of a <see cref="GossipMachine"/>. Not thread-safe.</summary>
internal sealed class GossipContext(GossipOptions options, ulong seed)
{
    private readonly HashSet<string> _changedNetworks = new(StringComparer.Ordinal);
    private List<GossipOutput> _outputs = [];

    public GossipOptions Options => options;

    public GossipRandom Random { get; } = new(seed);

    /// <summary>The timestamp of the input being processed.</summary>
    public DateTimeOffset Now { get; set; }

    /// <summary>Whether the state machine has stopped because its name is no longer usable.</summary>
    public bool HasStopped { get; private set; }

    public long Suspicions { get; set; }

    public long Refutations { get; set; }

    public void Send(IPEndPoint to, ReadOnlyMemory<byte> message) => Add(new GossipOutput.SendPacket(to, message));

    public void Add(GossipOutput output)
    {
        // Deduplicate notifications, since one message can change a network many times.
        if (!HasStopped && (output is not GossipOutput.NetworkChanged changed || _changedNetworks.Add(changed.NetworkId)))
        {
            _outputs.Add(output);
        }
    }

    public void StopOnNameConflict()
    {
        Add(new GossipOutput.NameInUse());
        HasStopped = true;
    }

    public List<GossipOutput> TakeOutputs()
    {
        _changedNetworks.Clear();
        List<GossipOutput> taken = _outputs;
        _outputs = [];
        return taken;
    }
}

/// <summary>
/// A seeded splitmix64 random number generator (Steele, Lea, Flood, "Fast splittable pseudorandom number generators", 2014).
/// </summary>
internal sealed class GossipRandom(ulong seed)
{
    private ulong _state = seed;

    /// <summary>Returns a number from 0 to bound − 1. The result has a small bias, which does not matter here.</summary>
    public int Next(int bound)
    {
        ulong z = _state += 0x9e3779b97f4a7c15;
        z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
        z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
        return (int)((z ^ (z >> 31)) % (ulong)bound);
    }

    /// <summary>Adds ±25% jitter to a duration so that members don't act in lockstep.</summary>
    public TimeSpan AddJitter(TimeSpan duration) => duration * ((750 + Next(501)) / 1000.0);

    /// <summary>Returns a random sample of the items, in random order.</summary>
    public List<T> Choose<T>(IEnumerable<T> items, int max)
    {
        List<T> all = [.. items];
        int count = Math.Min(max, all.Count);
        for (int i = 0; i < count; i++)
        {
            int other = i + Next(all.Count - i);
            (all[i], all[other]) = (all[other], all[i]);
        }

        all.RemoveRange(count, all.Count - count);
        return all;
    }
}
