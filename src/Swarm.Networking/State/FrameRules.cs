// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;

namespace Swarm.Networking.State;

/// <summary>Reads and writes the rules for frames of one owner in one namespace, as <see cref="NamespaceRules"/> does. Not thread-safe.</summary>
/// <param name="ns">The network namespace. Do not dispose it while this object is in use.</param>
/// <param name="owner">The name of the table.</param>
internal sealed class FrameRules(NetworkNamespace ns, string owner)
{
    private readonly NftClient _nft = new(ns);
    private (FrameRulesEntry Entry, string? Text)? _expected;
    private bool _isApplied;

    // The state of the namespace in which the expected rules were found last.
    private string? _checkedAt;

    /// <summary>Creates a namespace that has only the links that the rules name.</summary>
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

    /// <summary>Replaces the rules in one step. Null removes them.</summary>
    public void Apply(FrameRulesEntry? entry)
    {
        _checkedAt = null;
        if (entry is null)
        {
            _nft.Remove(FrameRulesEntry.Unknown.ToTable(owner));
        }
        else
        {
            // A new client reads which chains exist. The kernel can have removed a chain together with its link.
            new NftClient(ns).Apply(entry.ToTable(owner));
        }

        _isApplied = entry is not null;
    }

    /// <summary>Reads the current rules. Starts a tool only if rules or links have changed.</summary>
    /// <param name="desired">The desired rules. Null for none.</param>
    /// <param name="links">The links of the namespace.</param>
    /// <returns>The desired rules if the current rules match them, otherwise <see cref="FrameRulesEntry.Unknown"/>. Null if there are none.</returns>
    public FrameRulesEntry? Read(FrameRulesEntry? desired, IEnumerable<Link> links)
    {
        if (desired is null)
        {
            return _isApplied ? FrameRulesEntry.Unknown : null;
        }

        // The kernel removes a chain together with its link. This does not change the generation number.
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
