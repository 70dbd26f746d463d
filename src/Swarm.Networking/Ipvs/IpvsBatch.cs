// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Ipvs;

/// <summary>
/// A set of IPVS service and destination changes, created by <see cref="IpvsClient.CreateBatch"/>.
/// <see cref="IpvsClient.Apply(IpvsBatch)"/> can send thousands of them in a few system calls. Batches are not transactional: the kernel
/// applies changes in order and continues past failures. Not thread-safe.
/// </summary>
public sealed class IpvsBatch
{
    private readonly ushort _family;
    private readonly List<Change> _changes = [];

    internal IpvsBatch(ushort family) => _family = family;

    /// <summary>The number of changes.</summary>
    public int Count => _changes.Count;

    internal NetlinkBatch Messages { get; } = new();

    /// <summary>Clears the batch for reuse.</summary>
    public void Clear()
    {
        Messages.Clear();
        _changes.Clear();
    }

    /// <summary>Adds a service with no destinations.</summary>
    /// <param name="service">The service to add. Fails with errno 17 if its key already exists.</param>
    /// <returns>This batch.</returns>
    public IpvsBatch Add(IpvsService service) => Put(IpvsWire.Command.NewService, service);

    /// <summary>Updates a service's settings without affecting its destinations or connections.</summary>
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
    /// Adds a destination to a service. Fails with errno 22 if no link in the network namespace, including loopback, has ever had an
    /// address.
    /// </summary>
    /// <param name="service">The service. If it does not exist, the change fails (errno 3).</param>
    /// <param name="destination">The destination to add. Fails with errno 17 if one with the same address and port exists.</param>
    /// <returns>This batch.</returns>
    public IpvsBatch Add(IpvsServiceKey service, IpvsDestination destination) => Put(IpvsWire.Command.NewDestination, service, destination);

    /// <summary>
    /// Updates a destination's settings. A weight of 0 drains it: existing connections continue, but it receives no new ones.
    /// </summary>
    /// <param name="destination">The destination. If it does not exist, the change fails (errno 2).</param>
    /// <returns>This batch.</returns>
    public IpvsBatch Update(IpvsServiceKey service, IpvsDestination destination) =>
        Put(IpvsWire.Command.SetDestination, service, destination);

    /// <summary>Removes a destination, breaking its open connections. To drain it first, set its weight to 0 and wait.</summary>
    /// <param name="destination">
    /// The destination. Only its address and port are used. If it does not exist, the change fails (errno 2).
    /// </param>
    /// <returns>This batch.</returns>
    public IpvsBatch Remove(IpvsServiceKey service, IpvsDestination destination) =>
        Put(IpvsWire.Command.DeleteDestination, service, destination);

    /// <summary>Describes a change for use in a "cannot ..." error message.</summary>
    /// <param name="index">The zero-based index of the change.</param>
    /// <returns>The operation and its target.</returns>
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
