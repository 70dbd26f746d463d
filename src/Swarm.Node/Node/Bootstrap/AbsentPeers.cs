// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Tracks which of the agreed founding peers have disappeared from DNS. Deterministic and not thread-safe.</summary>
/// <param name="maxDnsAge">How long a stale DNS cache can omit a running peer.</param>
internal sealed class AbsentPeers(TimeSpan maxDnsAge)
{
    private readonly Dictionary<string, TimeSpan> _absentSince = new(StringComparer.Ordinal);
    private TimeSpan _now;

    /// <summary>
    /// Compares this node's peers with a DNS response. An empty response is treated as a DNS failure, not as evidence that peers are gone.
    /// </summary>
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

    /// <summary>Checks whether any of the peers has been missing for longer than DNS caching can explain.</summary>
    public bool HasGone(IEnumerable<string> peers) =>
        peers.Any(peer => _absentSince.TryGetValue(peer, out TimeSpan since) && _now - since > maxDnsAge);

    /// <summary>Rejects a reply whose agreed list includes a departed peer, so that this node does not adopt that list again.</summary>
    public PeerReply Check(PeerReply reply) =>
        reply.State is { IsAgreed: true } state && HasGone(state.Peers)
            ? new PeerReply(reply.Address, null, "it is still waiting for a host that DNS no longer lists")
            : reply;
}
