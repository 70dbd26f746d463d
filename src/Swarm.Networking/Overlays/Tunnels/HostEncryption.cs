// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Swarm.Networking.Firewall;
using Swarm.Networking.Ipsec;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Overlays;

/// <summary>Blocks tunnel traffic from unknown hosts and configures IPsec for encrypted networks. Not thread-safe.</summary>
/// <param name="host">The host's namespace.</param>
/// <param name="hasNftables">Whether nftables is available.</param>
/// <param name="iptables">The iptables backend, or null if iptables is unavailable.</param>
internal sealed class HostEncryption(NetworkNamespace host, bool hasNftables, IptablesBackend? iptables)
{
    private readonly TunnelRules _rules = new(host, hasNftables, iptables);

    // Whether leftover IPsec state has been removed from the kernel.
    private bool _isCleared;

    /// <summary>Gets whether the last <see cref="Apply"/> call failed. Safe to read from any thread.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>Applies the firewall rules and IPsec state. Call this after removing old tunnels and before creating new ones.</summary>
    /// <param name="desired">The host's networks.</param>
    /// <param name="readKernel">Whether to check that the rules still exist.</param>
    /// <param name="changes">Receives the applied changes.</param>
    /// <param name="failures">Receives an exception for each rejected change.</param>
    /// <returns>
    /// The desired state. On failure, tunnels are omitted for encrypted networks only, so tasks on other networks stay connected.
    /// </returns>
    public HostNetworks Apply(HostNetworks desired, bool readKernel, ICollection<string> changes, ICollection<Exception> failures)
    {
        try
        {
            if (_rules.Apply(desired, readKernel))
            {
                changes.Add($"host: set tunnel rules for {desired.Networks.Count} networks");
            }

            Encrypt(desired, changes);
            HasFailed = false;
            return desired;
        }
        catch (IOException e)
        {
            HasFailed = true;
            failures.Add(e);
            return desired with { Networks = [.. desired.Networks.Select(static n => n.IsEncrypted ? n with { HasTunnel = false } : n)] };
        }
    }

    private void Encrypt(HostNetworks desired, ICollection<string> changes)
    {
        OverlayNetwork[] networks = [.. desired.Networks.Where(static n => n.IsEncrypted)];
        if (networks.Length == 0 && _isCleared)
        {
            return;
        }

        IPAddress[] peers = [.. networks.SelectMany(static n => n.Peers).Select(static p => p.Host).Distinct()];
        var encryption = new VxlanEncryption(desired.Address, peers, desired.Keys)
        {
            Port = desired.TunnelPort,
            RequestId = IdOf(desired.Owner),
        };
        using IpsecClient? ipsec = networks.Length > 0 ? host.Run(static () => new IpsecClient()) : Open();
        _isCleared = false;
        int steps;
        if (ipsec is null)
        {
            steps = 0;
        }
        else if (networks.Length == 0)
        {
            steps = encryption.Clear(ipsec);
        }
        else
        {
            steps = encryption.Apply(ipsec);
        }

        _isCleared = networks.Length == 0;
        if (steps > 0)
        {
            changes.Add($"host: {steps} changes to IPsec associations and policies");
        }
    }

    // If the kernel does not support IPsec, there is nothing to remove.
    private IpsecClient? Open()
    {
        try
        {
            return host.Run(static () => new IpsecClient());
        }
        catch (NetlinkException)
        {
            return null;
        }
    }

    // Use a distinct request ID per owner, so that owners sharing a host don't remove each other's policies.
    private static uint IdOf(string owner) => 0x0E5B0000u | BitConverter.ToUInt16(SHA256.HashData(Encoding.UTF8.GetBytes(owner)));
}
