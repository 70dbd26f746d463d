// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// The addresses of this node's own manager part. Used only in the node's mailbox, except <see cref="IsOwn"/> and <see cref="Local"/>.
/// </summary>
/// <param name="getAddresses">Returns the addresses that the node uses.</param>
/// <param name="transport">Selects a free port.</param>
/// <param name="identity">Stores the selected port.</param>
internal sealed class ManagerAddress(Func<UsedAddresses> getAddresses, INodeTransport transport, INodeIdentityStore identity)
{
    private volatile string? _advertised;
    private volatile string? _selected;

    /// <summary>Gets the address that other nodes use.</summary>
    public string Advertised => _advertised ??= NodeAddresses.GetAdvertisedAddress(getAddresses().Advertise, Listen);

    /// <summary>Gets the address that other nodes use. Empty if the manager part does not run.</summary>
    public string Selected => _advertised ?? "";

    /// <summary>Gets the address on which the manager part listens.</summary>
    public string Listen => _selected ?? getAddresses().Listen;

    /// <summary>
    /// Gets the address that this node itself uses. This machine may not be able to reach its own advertised address. Thread-safe.
    /// </summary>
    public string Local => NodeAddresses.GetLocalAddress(Listen);

    /// <summary>
    /// Selects the addresses before the manager part starts. They stay the same while it is running: the first address of the machine can
    /// change, and then the manager would seem to have moved.
    /// </summary>
    /// <exception cref="Swarm.Core.SwarmException">There is no free port, or this machine does not have the address.</exception>
    public void Select()
    {
        IPEndPoint listen = RpcAddress.ParseListen(getAddresses().Listen);
        _selected =
            listen.Port == 0 ? new IPEndPoint(listen.Address, transport.SelectPort(listen.Address, identity.LoadPort())).ToString() : null;
        _advertised = null;
    }

    /// <summary>Saves the selected port, so that other nodes find this manager after a restart.</summary>
    public void SavePort()
    {
        if (_selected is { } selected)
        {
            identity.SavePort(IPEndPoint.Parse(selected).Port);
        }
    }

    /// <summary>Forgets the advertised address when the manager part stops.</summary>
    public void Forget() => _advertised = null;

    /// <summary>Checks whether an address belongs to the manager part of this node. False if there is none. Thread-safe.</summary>
    public bool IsOwn(string address) => _advertised is { } advertised && (address == advertised || address == Local);
}

/// <summary>
/// Replaces the advertised address of this manager with its listen address. This machine may not be able to reach its own advertised
/// address, for example behind NAT.
/// </summary>
/// <param name="inner">Opens the connections.</param>
/// <param name="own">The addresses of this manager.</param>
internal sealed class OwnAddressConnector(IRpcConnector inner, ManagerAddress own) : IRpcConnector
{
    public IRpcConnection Connect(string address, string serverName) => inner.Connect(own.IsOwn(address) ? own.Local : address, serverName);
}
