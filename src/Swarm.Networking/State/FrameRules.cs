// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;

namespace Swarm.Networking.State;

/// <summary>The counterpart of <see cref="NamespaceRules"/> for an owner's frame-level (netdev) rules. Not thread-safe.</summary>
/// <param name="ns">The network namespace. Do not dispose it while this object is in use.</param>
/// <param name="owner">The name of the table.</param>
internal sealed class FrameRules(NetworkNamespace ns, string owner)
{
    private readonly NftClient _nft = new(ns);
    private (FrameRulesEntry Entry, string? Text)? _expected;
    private bool _isApplied;

    // The ruleset generation and link indexes at which the rules were last verified.
    private string? _checkedAt;

    /// <summary>Creates a scratch namespace with placeholders for the links that the rules reference.</summary>
    public static NetworkNamespace CreateNamespace(FrameRulesEntry entry)
    {
        NetworkNamespace empty = NetworkNamespace.Create();
        try
        {
            using LinkClient links = empty.Run(static () => new LinkClient());
            links.Apply(b => entry.Links.Aggregate(b, static (batch, name) => batch.AddLink(name, new BridgeLink())));
            return empty;
        }
        catch
        {
            empty.Dispose();
            throw;
        }
    }

    /// <summary>Replaces the rules atomically, or removes them if the entry is null.</summary>
    public void Apply(FrameRulesEntry? entry)
    {
        _checkedAt = null;
        if (entry is null)
        {
            _nft.Remove(FrameRulesEntry.Unknown.ToTable(owner));
        }
        else
        {
            // Use a new client to bypass the chain cache, since the kernel may have removed a chain along with its link.
            new NftClient(ns).Apply(entry.ToTable(owner));
        }

        _isApplied = entry is not null;
    }

    /// <summary>Reads the current rules, running <c>nft</c> only if the rules or links have changed.</summary>
    /// <param name="desired">The desired rules, or null for none.</param>
    /// <param name="links">The links in the namespace.</param>
    /// <returns>
    /// The desired rules if the kernel's match them, <see cref="FrameRulesEntry.Unknown"/> if they differ, or null if there are none.
    /// </returns>
    public FrameRulesEntry? Read(FrameRulesEntry? desired, IEnumerable<Link> links)
    {
        if (desired is null)
        {
            return _isApplied ? FrameRulesEntry.Unknown : null;
        }

        // Include the link indexes, because deleting a link removes its chain without changing the generation number.
        using RuleGeneration generation = ns.Run(static () => new RuleGeneration());
        string now =
            $"{generation.Read()} {string.Join(' ', links.Where(l => desired.Links.Contains(l.Name)).Select(static l => l.Index))}";
        if (_expected is not { } expected || !expected.Entry.Equals(desired))
        {
            using NetworkNamespace empty = CreateNamespace(desired);
            var trial = new NftClient(empty);
            trial.Apply(desired.ToTable(owner));
            expected = (desired, trial.Read(desired.ToTable(owner)));
            _checkedAt = null;
            _expected = expected;
        }

        string? current = now == _checkedAt ? expected.Text : _nft.Read(desired.ToTable(owner));
        _isApplied = current is not null;
        _checkedAt = current == expected.Text ? now : null;
        if (current is null)
        {
            return null;
        }

        return current == expected.Text ? desired : FrameRulesEntry.Unknown;
    }
}
