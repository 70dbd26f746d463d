// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Options for a node's addresses and ports. Not thread-safe.</summary>
public sealed class NodeAddressOptions
{
    internal const string DefaultListen = "127.0.0.1:0";

    /// <summary>
    /// Gets or sets the address on which a manager listens for other nodes, as ADDRESS:PORT. Port 0 picks a free port and reuses it after a
    /// restart if it is still available. A worker that runs tasks uses it only for gateways and copies of snapshots.
    /// </summary>
    /// <value>
    /// The default is <c>127.0.0.1:0</c>, which is reachable only from this machine. To accept remote nodes, use an address such as
    /// <c>0.0.0.0:4242</c>. With <see cref="SwarmNodeOptions.Peers"/>, port 0 derives the address from this node's peer entry. Otherwise, with
    /// <see cref="Advertise"/>, port 0 means the advertised port, and the default becomes all interfaces unless loopback is advertised.
    /// </value>
    /// <remarks>
    /// By default, a worker whose managers are on other machines listens on a free port of all interfaces. Set this if a firewall needs a
    /// fixed one. A promoted node that cannot become a manager, for example because this port is in use, continues as a worker and retries at least
    /// once a minute.
    /// </remarks>
    public string Listen { get; set; } = DefaultListen;

    /// <summary>Gets or sets the address that other nodes use to connect to this node, as HOST or HOST:PORT.</summary>
    /// <remarks>
    /// The port defaults to the one in <see cref="Listen"/> or <see cref="SwarmNodeOptions.Peers"/>, or else 4242.
    /// <para>
    /// A node that chose its own address detects a change within 10 seconds and restarts its components. A configured address never
    /// changes. A manager is identified by its certificate, so you can restart it with another address.
    /// </para>
    /// </remarks>
    /// <value>The default is null, which uses the listen address or, if that is a wildcard, the machine's first address.</value>
    public string? Advertise { get; set; }

    /// <summary>Gets or sets the path of the manager's control socket. Workers do not have one.</summary>
    /// <value>
    /// At most 107 bytes on Linux. The default is null, which means no socket. The exception is an ephemeral manager on Linux, which uses
    /// <c>swarm.sock</c> in its state directory because it cannot be restarted with different options to recover its cluster.
    /// </value>
    public string? ControlSocket { get; set; }

    /// <summary>Gets or sets the port to which other hosts forward HTTP requests for keys that this host owns.</summary>
    /// <value>
    /// At most 65,535. The default is 0, which uses the web server's first HTTP address, falling back to its first HTTPS address.
    /// </value>
    public int HttpPort { get; set; }

    /// <summary>
    /// Gets or sets the IP address or network interface name for traffic between tasks on different nodes. Set it if that traffic uses a
    /// separate network.
    /// </summary>
    /// <value>The default is null, which uses the address from which this node connects to the managers.</value>
    public string? DataPath { get; set; }

    internal NodeAddressOptions Copy() => (NodeAddressOptions)MemberwiseClone();
}
