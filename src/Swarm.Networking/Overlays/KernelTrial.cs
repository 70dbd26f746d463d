// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Networking.Ipsec;
using Swarm.Networking.Links;

namespace Swarm.Networking.Internal;

/// <summary>
/// Tries the parts of the kernel that overlay networks need, in a temporary network namespace. Changes nothing on the machine, but can load
/// kernel modules. If a part is missing, its method throws a <see cref="Netlink.NetlinkException"/> with the reason. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class KernelTrial : IDisposable
{
    private readonly NetworkNamespace _namespace = NetworkNamespace.Create();

    /// <summary>Creates a VXLAN tunnel.</summary>
    /// <param name="name">The name of the link.</param>
    public void AddTunnel(string name) => AddLink(name, new VxlanLink(1));

    /// <summary>Creates a bridge.</summary>
    /// <param name="name">The name of the link.</param>
    public void AddBridge(string name) => AddLink(name, new BridgeLink());

    /// <summary>Creates a pair of links.</summary>
    /// <param name="name">The name of the first link.</param>
    /// <param name="peerName">The name of the second link.</param>
    public void AddPair(string name, string peerName) => AddLink(name, new VethLink(peerName));

    /// <summary>Creates a security association of IPsec, as encrypted networks need it.</summary>
    public void AddEncryption()
    {
        using IpsecClient ipsec = _namespace.Run(static () => new IpsecClient());
        ipsec.Apply(static b =>
            b.Add(new SecurityAssociation(IPAddress.Parse("192.0.2.1"), IPAddress.Parse("192.0.2.2"), 256, 1, new EspKey(new byte[16], 1)))
        );
    }

    /// <summary>Removes the namespace with its content.</summary>
    public void Dispose() => _namespace.Dispose();

    private void AddLink(string name, LinkKind kind)
    {
        using LinkClient links = _namespace.Run(static () => new LinkClient());
        links.Apply(b => b.AddLink(name, kind));
    }
}
