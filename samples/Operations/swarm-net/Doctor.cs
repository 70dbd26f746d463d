// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Netlink;
using Swarm.Networking.Overlays;

namespace Swarm.Samples.Net;

/// <summary>Uses a temporary network namespace to test for overlay network support, and suggests fixes for any problems.</summary>
internal static class Doctor
{
    private const int TunnelPort = 4789;

    /// <summary>Runs the checks and prints the results.</summary>
    /// <returns>Whether overlay networks work on this machine, even if optional features are missing.</returns>
    public static bool RunChecks(TextWriter output)
    {
        bool isFine = true;
        void Check(string what, bool isNeeded, string? wrong)
        {
            isFine &= wrong is null || !isNeeded;
            string problem = isNeeded ? "MISSING" : "without";
            output.WriteLine(wrong is null ? $"ok      {what}" : $"{problem} {what}: {wrong}");
        }

        Check(
            "network namespaces",
            true,
            Try(static () => NetworkNamespace.Create().Dispose(), "run it as root, or with CAP_SYS_ADMIN and CAP_NET_ADMIN")
        );
        if (!isFine)
        {
            return false;
        }

        Check("VXLAN", true, Try(NetworkingCapabilities.VerifyVxlan, "the vxlan kernel module is not available"));
        Check("bridges", true, Try(NetworkingCapabilities.VerifyBridge, "the bridge kernel module is not available"));
        Check("veth pairs", true, Try(NetworkingCapabilities.VerifyVeth, "the veth kernel module is not available"));

        NetworkingCapabilities found = NetworkingCapabilities.Probe();
        Check("packet filter", true, found.Balancer is null ? "install nftables or iptables: apt-get install nftables iptables" : null);
        Check(
            "IPVS",
            false,
            found.Ipvs == IpvsSupport.Available
                ? null
                : $"the ip_vs kernel module is not available. {found.Balancer} is used instead, without direct server return"
        );
        Check("encryption", false, Try(NetworkingCapabilities.VerifyIpsec, "the esp4 kernel module or its ciphers are not available"));
        Check(
            $"UDP port {TunnelPort}",
            true,
            Try(
                static () =>
                {
                    using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
                    socket.Bind(new IPEndPoint(IPAddress.Any, TunnelPort));
                },
                "the port is in use by another program or tunnel. If the tunnel belongs to another owner, set a different tunnelPort"
            )
        );
        return isFine;
    }

    private static string? Try(Action work, string advice)
    {
        try
        {
            work();
            return null;
        }
        catch (Exception e) when (e is NetlinkException or SocketException)
        {
            return $"{advice} ({e.Message})";
        }
    }
}
