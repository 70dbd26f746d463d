// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Ipvs;

/// <summary>
/// Changes of IPVS services and destinations. <see cref="IpvsClient.Apply(IpvsBatch)"/> sends thousands of changes in a few calls. A batch
/// is not a transaction: the kernel processes the changes in order, and continues after a rejected change. Use
/// <see cref="IpvsClient.CreateBatch"/> to create a batch. Not thread-safe.
/// </summary>
public sealed class IpvsBatch
{
    private readonly ushort _family;
    private readonly List<Change> _changes = [];

    internal IpvsBatch(ushort family) => _family = family;

    /// <summary>The number of changes.</summary>
    public int Count => _changes.Count;

    internal NetlinkBatch Messages { get; } = new();

    /// <summary>Removes all changes, so that the batch can be used again.</summary>
    public void Clear()
    {
        Messages.Clear();
        _changes.Clear();
    }

    /// <summary>Adds a service. It has no destinations at first.</summary>
    /// <param name="service">The service. If there is one with the same key, the change fails (errno 17).</param>
    /// <returns>This batch.</returns>
    public IpvsBatch Add(IpvsService service) => Put(IpvsWire.Command.NewService, service);

    /// <summary>Replaces the settings of a service. Its destinations and connections do not change.</summary>
    /// <param name="service">The service. If it does not exist, the change fails (errno 3).</param>
    /// <returns>This batch.</returns>
    public IpvsBatch Update(IpvsService service) => Put(IpvsWire.Command.SetService, service);

    /// <summary>Removes a service and its destinations.</summary>
    /// <param name="service">The service. If it does not exist, the change fails (errno 3).</param>
    /// <returns>This batch.</returns>
    public IpvsBatch Remove(IpvsServiceKey service)
    {
        Begin(IpvsWire.Command.DeleteService, service, null);
        IpvsWire.Put(Messages, service);
        Messages.End();
        return this;
    }

    /// <summary>
    /// Adds a destination to a service. The change fails (errno 22) if no link in the network namespace ever had an address, not even the
    /// loopback link.
    /// </summary>
    /// <param name="service">The service. If it does not exist, the change fails (errno 3).</param>
    /// <param name="destination">The destination. If there is one with the same address and port, the change fails (errno 17).</param>
    /// <returns>This batch.</returns>
    public IpvsBatch Add(IpvsServiceKey service, IpvsDestination destination) => Put(IpvsWire.Command.NewDestination, service, destination);

    /// <summary>
    /// Replaces the settings of a destination. With weight 0, it gets no new connections, and its open connections continue.
    /// </summary>
    /// <param name="destination">The destination. If it does not exist, the change fails (errno 2).</param>
    /// <returns>This batch.</returns>
    public IpvsBatch Update(IpvsServiceKey service, IpvsDestination destination) =>
        Put(IpvsWire.Command.SetDestination, service, destination);

    /// <summary>
    /// Removes a destination. Its open connections then get no more responses. To avoid this, set the weight to 0 and wait some time before
    /// you remove the destination.
    /// </summary>
    /// <param name="destination">
    /// The destination. Only its address and port are used. If it does not exist, the change fails (errno 2).
    /// </param>
    /// <returns>This batch.</returns>
    public IpvsBatch Remove(IpvsServiceKey service, IpvsDestination destination) =>
        Put(IpvsWire.Command.DeleteDestination, service, destination);

    /// <summary>Describes a change for an error message that starts with "cannot".</summary>
    /// <param name="index">The position of the change in this batch, from 0.</param>
    /// <returns>The operation and the object that it changes.</returns>
    internal (string Operation, string Target) Describe(int index)
    {
        Change change = _changes[index];
        string verb = change.Command switch
        {
            IpvsWire.Command.NewService or IpvsWire.Command.NewDestination => "add",
            IpvsWire.Command.SetService or IpvsWire.Command.SetDestination => "change",
            _ => "remove",
        };
        return change.Destination is { } destination
            ? ($"{verb} the IPVS destination", $"{destination.Address} port {destination.Port} of {change.Service}")
            : ($"{verb} the IPVS service", change.Service.ToString());
    }

    private IpvsBatch Put(IpvsWire.Command command, IpvsService service)
    {
        ArgumentNullException.ThrowIfNull(service);
        Begin(command, service.Key, null);
        IpvsWire.Put(Messages, service);
        Messages.End();
        return this;
    }

    private IpvsBatch Put(IpvsWire.Command command, IpvsServiceKey service, IpvsDestination destination)
    {
        ArgumentNullException.ThrowIfNull(destination);
        Begin(command, service, destination);
        IpvsWire.Put(Messages, service);
        IpvsWire.Put(Messages, destination, command != IpvsWire.Command.DeleteDestination);
        Messages.End();
        return this;
    }

    private void Begin(IpvsWire.Command command, IpvsServiceKey service, IpvsDestination? destination)
    {
        if (service == default)
        {
            throw new ArgumentException(
                "The service key is empty. Create a key with IpvsServiceKey.ByAddress or IpvsServiceKey.ByMark.",
                nameof(service)
            );
        }

        _changes.Add(new Change(command, service, destination));
        Messages.Begin(_family).Header(new GenericNetlink.Command((byte)command, IpvsWire.Version));
    }

    private readonly record struct Change(IpvsWire.Command Command, IpvsServiceKey Service, IpvsDestination? Destination);
}
