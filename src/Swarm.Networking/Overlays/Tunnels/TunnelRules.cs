// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Applies the <see cref="TunnelFilter"/> rules on the host, using nftables if available and iptables otherwise. A drop is final in both,
/// so it doesn't matter which one other software uses. Not thread-safe.
/// </summary>
/// <param name="host">The host's namespace.</param>
/// <param name="hasNftables">Whether nftables is available.</param>
/// <param name="iptables">The iptables backend, or null if iptables is unavailable.</param>
internal sealed class TunnelRules(NetworkNamespace host, bool hasNftables, IptablesBackend? iptables)
{
    private readonly NftClient _nft = new(host);
    private bool _hasNftables = hasNftables;
    private string? _desired;
    private string _applied = "";
    private string[] _bridges = [];
    private uint? _generation;
    private bool _hasRemovedObsolete;

    /// <summary>Applies the rules if they have changed.</summary>
    /// <param name="desired">The host's networks. If there are none, the rules are removed.</param>
    /// <param name="readKernel">Whether to check that the rules still exist, and to look for new container bridges.</param>
    /// <returns>Whether anything changed, other than the list of bridges.</returns>
    /// <exception cref="FirewallException">The rules were rejected, or no firewall tool is available.</exception>
    public bool Apply(HostNetworks desired, bool readKernel)
    {
        bool hasChanged = Apply(desired, readKernel, string.IsNullOrEmpty(_desired) ? ReadBridges(desired) : _bridges);
        if (readKernel)
        {
            // Bridges come and go with containers, which is not a repair.
            Apply(desired, readKernel: false, ReadBridges(desired));
        }

        return hasChanged;
    }

    private string[] ReadBridges(HostNetworks desired)
    {
        if (desired.Networks.Count == 0)
        {
            return [];
        }

        using LinkClient links = host.Run(static () => new LinkClient());
        return TunnelFilter.FindBridges(desired, links.GetLinks(), links.GetAddresses());
    }

    private bool Apply(HostNetworks desired, bool readKernel, string[] bridges)
    {
        var filter = new TunnelFilter(desired, bridges);
        string text;
        if (desired.Networks.Count == 0)
        {
            text = "";
        }
        else if (_hasNftables)
        {
            text = filter.ToScript();
        }
        else
        {
            text = string.Join('\n', filter.ToChains().SelectMany(static c => c.Rules));
        }

        if (text == _desired && (!readKernel || IsUnchanged(filter)))
        {
            return false;
        }

        // A previous run may have left rules behind.
        bool isFirst = _desired is null;
        string before = isFirst ? Read(filter) : _applied;
        if (text.Length > 0)
        {
            try
            {
                Set(filter, text);
            }
            catch (FirewallException) when (_hasNftables && iptables is not null && _applied.Length == 0)
            {
                // Fall back to iptables, since nftables before 1.0.1 doesn't support our set type. If nftables has worked before, the error
                // propagates and the next call retries.
                _hasNftables = false;
                _desired = null;
                return Apply(desired, readKernel, bridges);
            }
        }
        else if (before.Length > 0)
        {
            Remove(filter);
        }

        // Do both reads first, so that a failure leaves the fields unchanged.
        uint? generation = ReadGeneration();
        _applied = Read(filter);
        _generation = generation;
        _desired = text;
        _bridges = bridges;
        RemoveObsolete(filter);
        return !isFirst || _applied != before;
    }

    private void Set(TunnelFilter filter, string script)
    {
        try
        {
            if (_hasNftables)
            {
                FirewallTool.Run(host, "nft", ["-f", "-"], script);
            }
            else
            {
                Iptables(filter).Replace(filter.ToChains());
            }
        }
        catch (FirewallException e)
        {
            throw new FirewallException(
                $"Failed to set the rules that drop packets from unknown hosts, which encrypted networks require: {e.Message}",
                e
            )
            {
                IsToolMissing = e.IsToolMissing,
            };
        }
    }

    private void Remove(TunnelFilter filter)
    {
        if (_hasNftables)
        {
            _nft.Remove(filter.Table);
        }
        else
        {
            Iptables(filter).Clear();
        }
    }

    // Checks the generation number first, because listing a table with many peers is slow.
    private bool IsUnchanged(TunnelFilter filter)
    {
        uint? now = ReadGeneration();
        if ((now is null || now != _generation) && Read(filter) != _applied)
        {
            return false;
        }

        _generation = now;
        return true;
    }

    private uint? ReadGeneration()
    {
        if (!_hasNftables)
        {
            return null;
        }

        using RuleGeneration generation = host.Run(static () => new RuleGeneration());
        return generation.Read();
    }

    private string Read(TunnelFilter filter)
    {
        if (_hasNftables)
        {
            return _nft.Read(filter.Table) ?? "";
        }

        return iptables is null ? "" : Iptables(filter).GetState();
    }

    private IptablesClient Iptables(TunnelFilter filter) =>
        new(
            host,
            filter.Prefix,
            iptables
                ?? throw new FirewallException("install nftables or iptables (on Debian: \"apt-get install nftables\")")
                {
                    IsToolMissing = true,
                },
            filter.IsIPv6
        );

    // A previous run may have used the other firewall tool.
    private void RemoveObsolete(TunnelFilter filter)
    {
        if (!_hasRemovedObsolete)
        {
            _hasRemovedObsolete = true;
            ObsoleteRules.Remove(host, filter.Table.Name, filter.Prefix, _hasNftables ? null : iptables);
        }
    }
}
