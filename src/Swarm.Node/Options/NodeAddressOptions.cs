// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>The addresses and ports of a node. Not thread-safe.</summary>
public sealed class NodeAddressOptions
{
    internal const string DefaultListen = "127.0.0.1:0";

    /// <summary>
    /// Gets or sets the address on which a manager listens for other nodes, as ADDRESS:PORT. With port 0, the manager selects a free port,
    /// and uses it again after a restart if it is still free. A worker does not listen.
    /// </summary>
    /// <value>
    /// Default: <c>127.0.0.1:0</c>, which only nodes on this machine can reach. For nodes on other machines, set for example
    /// <c>0.0.0.0:4242</c>. With <see cref="SwarmNodeOptions.Peers"/>, port 0 means the entry of this node.
    /// </value>
    public string Listen { get; set; } = DefaultListen;

    /// <summary>Gets or sets the address that other nodes use to connect to this manager, as HOST:PORT.</summary>
    /// <value>
    /// Default: null. The node then uses its listen address. If that is a wildcard, it uses the first address of the machine.
    /// </value>
    public string? Advertise { get; set; }

    /// <summary>Gets or sets the path of the control socket of a manager. A worker has no control socket.</summary>
    /// <value>
    /// At most 107 bytes on Linux. Default: null, which means no socket. But an ephemeral manager on Linux then uses <c>swarm.sock</c> in its state
    /// directory, because it cannot start again with other options to recover its cluster.
    /// </value>
    public string? ControlSocket { get; set; }

    /// <summary>Gets or sets the port at which other hosts send HTTP requests for the keys of this host.</summary>
    /// <value>Default: 0, which selects the first HTTP address of the web server, or else its first HTTPS address. At most 65,535.</value>
    public int HttpPort { get; set; }

    /// <summary>
    /// Gets or sets the address of this node for traffic between tasks on different nodes: an IP address, or the name of a network
    /// interface. Use it if this traffic has its own network.
    /// </summary>
    /// <value>Default: null. Then other nodes use the address with which this node connects to the managers.</value>
    public string? DataPath { get; set; }

    internal NodeAddressOptions Copy() => (NodeAddressOptions)MemberwiseClone();
}
