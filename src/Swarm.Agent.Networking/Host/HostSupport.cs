// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Internal;
using Swarm.Networking.Netlink;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking;

/// <summary>Checks whether the host supports cluster networking. The creating thread's network namespace is treated as the host.</summary>
internal sealed class HostSupport : IDisposable
{
    private const int NotPermitted = 1;
    private readonly Socket[] _names;

    private HostSupport(HostNetworking? networking, OrphanedNetworks? former, string problem, params Socket[] names)
    {
        Networking = networking;
        Orphans = former;
        Problem = problem;
        _names = names;
    }

    /// <summary>Configures kernel networking, or is null on an unsupported host.</summary>
    public HostNetworking? Networking { get; }

    /// <summary>The networks left behind by other nodes, or null on an unsupported host.</summary>
    public OrphanedNetworks? Orphans { get; }

    /// <summary>A one-line description of the missing prerequisite and its fix, or empty if the host is supported.</summary>
    public string Problem { get; }

    /// <summary>Checks the host without changing its configuration, although kernel modules may be loaded.</summary>
    /// <param name="options">The kernel networking options.</param>
    /// <param name="owner">The owner name that tags the node's kernel objects.</param>
    /// <param name="uplinks">The uplink address range, which only one node per machine can use.</param>
    public static HostSupport Find(HostNetworkingOptions options, string owner, IPNetwork uplinks)
    {
        if (!OperatingSystem.IsLinux())
        {
            return Missing("networking requires Linux.");
        }

        try
        {
            NetworkingCapabilities.VerifyVxlan();
        }
        catch (NetlinkException e)
        {
            return Missing(Explain(e, Environment.IsPrivilegedProcess));
        }

        using var links = new LinkClient();
        if (FindOverlap(uplinks, links.GetLinks(), links.GetAddresses()) is { } overlap)
        {
            return Missing(
                $"the uplink range {uplinks} overlaps the network of interface {overlap}. Choose an unused private range with "
                    + "'swarmd --uplinks' or, in your own application, NodeNetworksOptions.Uplinks."
            );
        }

        // Hold our owner name so that no other node removes our networks while we run, even if it holds the range.
        Socket own = CreateName();
        _ = TryAcquireLock(own, owner);
        Socket range = CreateName();
        if (!TryAcquireLock(range, uplinks.ToString()))
        {
            range.Dispose();
            return Missing(
                "another node on this machine already connects tasks to networks. Only one is needed: start the others with "
                    + "'swarmd --networks off'. In your own application, a second such node needs a different NodeNetworksOptions.Uplinks "
                    + "value and a cluster with a different data path port.",
                own
            );
        }

        try
        {
            return new HostSupport(new HostNetworking(options), new OrphanedNetworks(owner, uplinks), "", own, range);
        }
        catch (Exception e) when (e is NotSupportedException or IOException)
        {
            range.Dispose();
            return Missing(e.Message.ReplaceLineEndings(" "), own);
        }
    }

    /// <summary>Finds an interface on whose network the uplinks could hide other machines.</summary>
    /// <returns>The interface name, or null if there is none.</returns>
    internal static string? FindOverlap(IPNetwork uplinks, IReadOnlyList<Link> links, IReadOnlyList<LinkAddress> addresses)
    {
        foreach (LinkAddress address in addresses.Where(static a => a.Address.AddressFamily == AddressFamily.InterNetwork))
        {
            bool isInside = uplinks.Contains(address.Address);
            bool overlaps = isInside || new IPNetwork(address.Address, address.PrefixLength).Contains(uplinks.BaseAddress);
            if (!overlaps || links.FirstOrDefault(l => l.Index == address.Link) is not { } link)
            {
                continue;
            }

            // Docker fills a bridge's subnet from the bottom, and a bridge has at most 1,023 ports, so it never reaches the default range.
            bool isDockerBridge = link.Name == "docker0" || link.Name.StartsWith("br-", StringComparison.Ordinal);
            bool isUplink = link.Kind == "veth" && address.PrefixLength == 30;
            if (!isUplink && (isInside || !isDockerBridge))
            {
                return link.Name;
            }
        }

        return null;
    }

    /// <summary>Creates a socket for <see cref="TryAcquireLock"/> in the calling thread's network namespace.</summary>
    internal static Socket CreateName() => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    /// <summary>
    /// Takes a named lock by binding an abstract socket. The lock is scoped to the network namespace and is released when the socket is
    /// disposed or the process exits.
    /// </summary>
    /// <returns>False if another node holds the name.</returns>
    internal static bool TryAcquireLock(Socket socket, string name)
    {
        try
        {
            socket.Bind(new UnixDomainSocketEndPoint($"\0swarm-networks-{name}"));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <summary>Describes the missing prerequisite and how to fix it.</summary>
    /// <param name="error">The kernel error from creating a namespace or tunnel.</param>
    /// <param name="isRoot">Whether the process is running as root.</param>
    internal static string Explain(NetlinkException error, bool isRoot)
    {
        if (!isRoot)
        {
            return "the process is not running as root. Start it as root.";
        }

        if (error.Errno == NotPermitted)
        {
            return "the process is not permitted to configure networks. In a container, it needs the NET_ADMIN and SYS_ADMIN capabilities.";
        }

        return $"the kernel lacks support for network namespaces or VXLAN ({error.Message}). On most systems, 'modprobe vxlan' enables it.";
    }

    /// <summary>
    /// Releases the locks so that another node on this machine can use networking. The caller must dispose <see cref="Networking"/> first.
    /// </summary>
    public void Dispose() => Array.ForEach(_names, static n => n.Dispose());

    private static HostSupport Missing(string problem, params Socket[] names) => new(null, null, problem, names);
}
