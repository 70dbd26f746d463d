// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Firewall;

namespace Swarm.Networking.State;

/// <summary>Reads and writes an owner's firewall rules in a network namespace. Not thread-safe.</summary>
/// <remarks>
/// The firewall tools don't print rules in the form they were entered, so drift is detected by applying the desired rules in a scratch
/// namespace and comparing the two listings. This is skipped if no rule has changed since the last call.
/// </remarks>
internal sealed class NamespaceRules : IDisposable
{
    private readonly string _owner;
    private readonly IptablesBackend? _backend;
    private readonly NftClient? _nft;
    private readonly IptablesClient[]? _iptables;
    private readonly RuleGeneration? _generation;
    private readonly LegacyRuleTables[]? _tables;
    private readonly Dictionary<bool, Applied> _applied = [];
    private readonly HashSet<bool> _isJustSet = [];
    private readonly NetworkNamespace _namespace;
    private bool _hasRemovedObsolete;

    /// <summary>Creates an instance.</summary>
    /// <param name="ns">The network namespace. Do not dispose it while this object is in use.</param>
    /// <param name="owner">The owner name, used in table and chain names.</param>
    /// <param name="backend">The iptables backend, or null to use nftables.</param>
    public NamespaceRules(NetworkNamespace ns, string owner, IptablesBackend? backend)
    {
        _namespace = ns;
        _owner = owner;
        _backend = backend;
        _generation = backend == IptablesBackend.Legacy ? null : ns.Run(static () => new RuleGeneration());
        _tables =
            backend == IptablesBackend.Legacy ? [new LegacyRuleTables(ns, isIPv6: false), new LegacyRuleTables(ns, isIPv6: true)] : null;
        if (backend is { } iptables)
        {
            _iptables = [new IptablesClient(ns, Prefix, iptables), new IptablesClient(ns, Prefix, iptables, isIPv6: true)];
        }
        else
        {
            _nft = new NftClient(ns);
        }
    }

    private string Prefix => _owner.ToUpperInvariant() + "-";

    /// <summary>Reads the current rules.</summary>
    /// <param name="isIPv6">Whether to read the IPv6 rules.</param>
    /// <param name="desired">The desired rules, or null for none.</param>
    /// <returns>
    /// The last applied or desired rules if the kernel's match them, <see cref="RulesEntry.Unknown"/> if they differ, or null if there are
    /// none.
    /// </returns>
    public RulesEntry? Read(bool isIPv6, RulesEntry? desired)
    {
        if (_isJustSet.Remove(isIPv6) && _applied.TryGetValue(isIPv6, out Applied? set))
        {
            // The rules were just applied, so skip reading them back.
            return set.Entry.Rules.Count > 0 ? set.Entry : null;
        }

        if (!_hasRemovedObsolete)
        {
            _hasRemovedObsolete = true;
            ObsoleteRules.Remove(_namespace, _owner, Prefix, _backend);
        }

        uint? now = Generation(isIPv6);
        Applied known = _applied.GetValueOrDefault(isIPv6) ?? new Applied(desired ?? new RulesEntry(isIPv6, []), null, null);
        if (now is null || known.Generation != now)
        {
            string? current = ReadText(isIPv6);
            if (current is null && known.Entry.Rules.Count > 0)
            {
                _applied.Remove(isIPv6);
                return null;
            }

            string? expected = known.Text ?? GetExpectedText(known.Entry);
            if (current != expected)
            {
                _applied.Remove(isIPv6);
                return RulesEntry.Unknown(isIPv6);
            }

            _applied[isIPv6] = new Applied(known.Entry, expected, now);
        }

        return known.Entry.Rules.Count > 0 ? known.Entry : null;
    }

    /// <summary>Replaces the rules for an address family, atomically per table.</summary>
    public void Apply(RulesEntry entry)
    {
        uint? before = _generation?.Read();
        _applied.Remove(entry.IsIPv6);
        int steps = 1;
        if (_nft is not null)
        {
            _nft.Apply(Table(entry));
        }
        else
        {
            steps = Iptables(entry.IsIPv6).Replace(IptablesRules.ToChains(entry, Prefix));
        }

        SaveApplied(entry, before, steps);
    }

    /// <summary>Removes the rules for an address family.</summary>
    public void Remove(bool isIPv6)
    {
        uint? before = _generation?.Read();
        _applied.Remove(isIPv6);
        int steps = 1;
        if (_nft is not null)
        {
            _nft.Remove(Table(new RulesEntry(isIPv6, [])));
        }
        else
        {
            steps = Iptables(isIPv6).Replace([]);
        }

        SaveApplied(new RulesEntry(isIPv6, []), before, steps);
    }

    public void Dispose()
    {
        _generation?.Dispose();
        Array.ForEach(_tables ?? [], static t => t.Dispose());
    }

    private uint? Generation(bool isIPv6) => _generation is null ? _tables?[isIPv6 ? 1 : 0].Read() : _generation.Read();

    // If our changes account for the whole generation increase, the other family's cached rules are still valid. If another process also
    // made changes, or there is no generation number, the rules must be reread.
    private void SaveApplied(RulesEntry entry, uint? before, int steps)
    {
        uint? after = before is null ? null : _generation?.Read();
        bool areAllOurs = after is not null && after == before + steps;
        if (areAllOurs && _applied.TryGetValue(!entry.IsIPv6, out Applied? other) && other.Generation == before)
        {
            _applied[other.Entry.IsIPv6] = other with { Generation = after };
        }

        _applied[entry.IsIPv6] = new Applied(entry, null, areAllOurs ? after : null);
        _isJustSet.Add(entry.IsIPv6);
    }

    /// <summary>Returns an address family's rules as printed by the firewall tool, or null if there are none.</summary>
    public string? ReadText(bool isIPv6)
    {
        if (_nft is not null)
        {
            return _nft.Read(Table(new RulesEntry(isIPv6, [])));
        }

        return Iptables(isIPv6).GetState() is { Length: > 0 } state ? state : null;
    }

    /// <summary>Checks whether other software has installed forwarding rules.</summary>
    public bool HasOtherForwardRules(bool isIPv6) =>
        _nft is not null ? _nft.HasOtherForwardRules(Table(new RulesEntry(isIPv6, []))) : Iptables(isIPv6).HasOtherForwardRules();

    /// <summary>Checks whether any owner is already restricting forwarding (see <see cref="PacketHook.ForwardLast"/>).</summary>
    public bool IsForwardingRestricted(bool isIPv6) =>
        _nft is not null ? _nft.HasChainOfAnyOwner("forward-last") : Iptables(isIPv6).HasChainOfAnyOwner("FORWARD-LAST");

    private string? GetExpectedText(RulesEntry entry)
    {
        if (entry.Rules.Count == 0)
        {
            return null;
        }

        using NetworkNamespace empty = NetworkNamespace.Create();
        using var rules = new NamespaceRules(empty, _owner, _backend);
        rules.Apply(entry);
        return rules.ReadText(entry.IsIPv6);
    }

    private NftTable Table(RulesEntry entry) => NftRules.ToTable(entry, _owner);

    private IptablesClient Iptables(bool isIPv6) => _iptables![isIPv6 ? 1 : 0];

    /// <summary>The most recently applied rules.</summary>
    /// <param name="Entry">The rules, which are empty after a removal.</param>
    /// <param name="Text">The firewall tool's listing, or null if it is unknown or there are no rules.</param>
    /// <param name="Generation">The generation at which the rules were last known to be correct.</param>
    private sealed record Applied(RulesEntry Entry, string? Text, uint? Generation);
}
