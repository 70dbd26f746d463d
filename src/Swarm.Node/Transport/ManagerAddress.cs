// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// The local manager's addresses. Except for <see cref="IsLocalManager"/> and <see cref="Local"/>, use only from the node's mailbox.
/// </summary>
/// <param name="getAddresses">Returns the addresses that the node uses.</param>
/// <param name="transport">Selects a free port.</param>
/// <param name="identity">Stores the selected port.</param>
internal sealed class ManagerAddress(Func<EffectiveAddresses> getAddresses, INodeTransport transport, INodeIdentityStore identity)
{
    private volatile string? _advertised;
    private volatile string? _selected;

    /// <summary>Gets the address that other nodes use.</summary>
    public string Advertised => _advertised ??= NodeAddresses.GetAdvertisedAddress(getAddresses().Advertise, Listen);

    /// <summary>Gets the advertised address, or an empty string if the manager is not running.</summary>
    public string Selected => _advertised ?? "";

    /// <summary>Gets the manager's listen address.</summary>
    public string Listen => _selected ?? getAddresses().Listen;

    /// <summary>
    /// Gets the address this node uses to connect to itself, since the advertised address may be unreachable locally. Thread-safe.
    /// </summary>
    public string Local => NodeAddresses.GetLocalAddress(Listen);

    /// <summary>
    /// Selects the addresses before the manager starts. They stay fixed while it runs, so that it does not appear to move if the machine's
    /// primary address changes.
    /// </summary>
    /// <exception cref="Swarm.Core.SwarmException">No port is available, or the address is not local to this machine.</exception>
    public void Select()
    {
        IPEndPoint listen = RpcAddress.ParseListen(getAddresses().Listen);
        _selected =
            listen.Port == 0 ? new IPEndPoint(listen.Address, transport.SelectPort(listen.Address, identity.LoadPort())).ToString() : null;
        _advertised = null;
    }

    /// <summary>Saves the selected port so that other nodes can find this manager after a restart.</summary>
    public void SavePort()
    {
        if (_selected is { } selected)
        {
            identity.SavePort(IPEndPoint.Parse(selected).Port);
        }
    }

    /// <summary>Clears the advertised address when the manager stops.</summary>
    public void Forget() => _advertised = null;

    /// <summary>Checks whether an address belongs to the local manager, if there is one. Thread-safe.</summary>
    public bool IsLocalManager(string address) => _advertised is { } advertised && (address == advertised || address == Local);
}

/// <summary>
/// Redirects connections from this manager's advertised address to its listen address, since the former may be unreachable locally, for
/// example behind NAT.
/// </summary>
/// <param name="inner">The underlying connector.</param>
/// <param name="own">The local manager's addresses.</param>
internal sealed class LocalRedirectConnector(IRpcConnector inner, ManagerAddress own) : IRpcConnector
{
    public IRpcConnection Connect(string address, string serverName) =>
        inner.Connect(own.IsLocalManager(address) ? own.Local : address, serverName);
}
