// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Networking.Wire;

namespace Swarm.Agent.Networking;

/// <summary>Tracks which networks each peer has joined. Not thread-safe.</summary>
internal sealed class MemberNetworks(GossipContext context)
{
    // Member → network → the last event.
    private readonly SortedDictionary<string, SortedDictionary<string, State>> _members = new(StringComparer.Ordinal);

    /// <summary>Whether a member belongs to a network.</summary>
    public bool Contains(string member, string network) =>
        _members.TryGetValue(member, out SortedDictionary<string, State>? networks)
        && networks.TryGetValue(network, out State state)
        && state.LeftAt is null;

    /// <summary>Applies a join or leave event and returns whether it was accepted.</summary>
    public bool Apply(string member, string network, ulong time, bool hasLeft)
    {
        if (!_members.TryGetValue(member, out SortedDictionary<string, State>? networks))
        {
            if (hasLeft)
            {
                return false;
            }

            networks = new SortedDictionary<string, State>(StringComparer.Ordinal);
            _members.Add(member, networks);
        }

        bool isKnown = networks.TryGetValue(network, out State known);
        if ((isKnown && known.Time >= time) || (!isKnown && (hasLeft || networks.Count >= context.Options.MaxNetworks)))
        {
            return false;
        }

        networks[network] = new State(time, hasLeft ? context.Now : null);
        return true;
    }

    /// <summary>Removes all state for a member.</summary>
    public void Remove(string member) => _members.Remove(member);

    /// <summary>Removes leave events once no older event can still be circulating.</summary>
    public void Forget()
    {
        foreach (SortedDictionary<string, State> networks in _members.Values)
        {
            List<string> expired = networks
                .Where(n => n.Value.LeftAt is { } left && context.Now - left > context.Options.TombstoneRetention)
                .Select(static n => n.Key)
                .ToList();
            foreach (string old in expired)
            {
                networks.Remove(old);
            }
        }
    }

    /// <summary>Gets all events to send in a state exchange.</summary>
    public IEnumerable<Attachment> ToMessages() =>
        _members.SelectMany(static m =>
            m.Value.Select(n => new Attachment
            {
                Member = m.Key,
                Network = n.Key,
                Time = n.Value.Time,
                HasLeft = n.Value.LeftAt is not null,
            })
        );

    private readonly record struct State(ulong Time, DateTimeOffset? LeftAt);
}
