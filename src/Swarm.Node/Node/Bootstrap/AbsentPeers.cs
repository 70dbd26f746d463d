// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Knows the peers of an agreement that DNS has not listed for a long time. Deterministic. Not thread-safe.</summary>
/// <param name="maxDnsAge">The longest time for which a cache can hide a peer that runs.</param>
internal sealed class AbsentPeers(TimeSpan maxDnsAge)
{
    private readonly Dictionary<string, TimeSpan> _absentSince = new(StringComparer.Ordinal);
    private TimeSpan _now;

    /// <summary>Compares the peers of this node with the response of DNS. An empty response is an error of DNS, and proves nothing.</summary>
    public void Update(IEnumerable<string> peers, IReadOnlyList<string> listed, TimeSpan now)
    {
        _now = now;
        if (listed.Count == 0)
        {
            _absentSince.Clear();
            return;
        }

        foreach (string peer in peers)
        {
            _absentSince.TryAdd(peer, now);
        }

        foreach (string peer in listed)
        {
            _absentSince.Remove(peer);
        }
    }

    /// <summary>Checks whether one of these peers has gone.</summary>
    public bool HasGone(IEnumerable<string> peers) =>
        peers.Any(peer => _absentSince.TryGetValue(peer, out TimeSpan since) && _now - since > maxDnsAge);

    /// <summary>Rejects the agreement of another node if one of its peers has gone. This node would otherwise accept it again.</summary>
    public PeerReply Check(PeerReply reply) =>
        reply.State is { IsAgreed: true } state && HasGone(state.Peers)
            ? new PeerReply(reply.Address, null, "it still waits for a host that DNS no longer lists")
            : reply;
}
