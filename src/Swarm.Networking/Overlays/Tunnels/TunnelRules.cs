// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Firewall;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>
/// The rules of the host that protect the tunnels (<see cref="TunnelFilter"/>). They use nftables if it is available, otherwise iptables. It
/// does not matter which of them other programs use, because nobody can accept a dropped packet. Not thread-safe.
/// </summary>
/// <param name="host">The host's namespace.</param>
/// <param name="hasNftables">Whether nftables is available.</param>
/// <param name="iptables">The iptables backend. Null if iptables is not available.</param>
internal sealed class TunnelRules(NetworkNamespace host, bool hasNftables, IptablesBackend? iptables)
{
    private readonly NftClient _nft = new(host);
    private bool _hasNftables = hasNftables;
    private string? _desired;
    private string _applied = "";
    private uint? _generation;
    private bool _hasRemovedObsolete;

    /// <summary>Sets the rules if they have changed.</summary>
    /// <param name="desired">The networks of the host. Without networks, the rules are removed.</param>
    /// <param name="readKernel">Whether to check that the rules still exist.</param>
    /// <returns>Whether something was changed.</returns>
    /// <exception cref="FirewallException">The rules were rejected, or there is no tool to set them.</exception>
    public bool Apply(HostNetworks desired, bool readKernel)
    {
        var filter = new TunnelFilter(desired);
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

        // An earlier run of the program can have left rules.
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
                // Before version 1.0.1, nftables does not support such a set. If nftables has already worked, the next call tries again.
                _hasNftables = false;
                _desired = null;
                return Apply(desired, readKernel);
            }
        }
        else if (before.Length > 0)
        {
            Remove(filter);
        }

        // If a read fails, the fields must stay as they are.
        uint? generation = ReadGeneration();
        _applied = Read(filter);
        _generation = generation;
        _desired = text;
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
                $"The rules that drop packets of strangers cannot be set, and encrypted networks need them: {e.Message}",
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

    // It takes long to list a table with the addresses of many hosts.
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
                ?? throw new FirewallException("install nftables or iptables, on Debian with \"apt-get install nftables\"")
                {
                    IsToolMissing = true,
                },
            filter.IsIPv6
        );

    // An earlier run of the program can have used the other tool.
    private void RemoveObsolete(TunnelFilter filter)
    {
        if (!_hasRemovedObsolete)
        {
            _hasRemovedObsolete = true;
            ObsoleteRules.Remove(host, filter.Table.Name, filter.Prefix, _hasNftables ? null : iptables);
        }
    }
}
