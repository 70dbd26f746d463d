// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Networking.Gossip;

/// <summary>The objects that all parts of a <see cref="GossipMachine"/> share. Not thread-safe.</summary>
internal sealed class GossipContext(GossipOptions options, ulong seed)
{
    private readonly HashSet<string> _changedNetworks = new(StringComparer.Ordinal);
    private List<GossipOutput> _outputs = [];

    public GossipOptions Options => options;

    public GossipRandom Random { get; } = new(seed);

    /// <summary>The time of the current input.</summary>
    public DateTimeOffset Now { get; set; }

    /// <summary>Whether the name of this member is in use. Then the machine has stopped.</summary>
    public bool HasStopped { get; private set; }

    public long Suspicions { get; set; }

    public long Refutations { get; set; }

    public void Send(IPEndPoint to, ReadOnlyMemory<byte> message) => Add(new GossipOutput.SendPacket(to, message));

    public void Add(GossipOutput output)
    {
        // One message can change a network many times.
        if (!HasStopped && (output is not GossipOutput.NetworkChanged changed || _changedNetworks.Add(changed.NetworkId)))
        {
            _outputs.Add(output);
        }
    }

    public void StopBecauseOfName()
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
