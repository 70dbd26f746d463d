// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Hosting.Lifecycle;
using Swarm.Manager;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// Encapsulates the differences between the two ways of belonging to a cluster: as a peer that a platform starts and replaces, or through
/// an operator-supplied join token. Call methods only on the node's mailbox. Properties are thread-safe.
/// </summary>
internal abstract class Membership
{
    /// <summary>Gets how the node creates or joins a cluster when it has none.</summary>
    public abstract EntryKind Entry { get; }

    /// <summary>Gets the manager addresses to join through, if any.</summary>
    public virtual IReadOnlyList<string> JoinAddresses => [];

    /// <summary>Gets the join token, or an empty string if there is none.</summary>
    public virtual string JoinToken => "";

    /// <summary>Gets the manager discovery to use when the application does not supply one.</summary>
    public virtual IManagerDiscovery? Discovery => null;

    /// <summary>Gets whether the state directory is deleted with this host.</summary>
    public virtual bool IsEphemeral => false;

    /// <summary>Gets whether the node rejoins automatically after the cluster removes or forgets it.</summary>
    public virtual bool RejoinsAutomatically => false;

    /// <summary>Gets whether the node reselects its addresses on every start, because the machine's addresses may change.</summary>
    public virtual bool SelectsAddresses => false;

    /// <summary>
    /// Gets whether managers hand over their votes on shutdown, in which case they are expected to leave during every deployment.
    /// </summary>
    public virtual bool HandsOverVotes => false;

    /// <summary>Gets whether applications on workers may call the cluster API, since any worker could become a manager anyway.</summary>
    public virtual bool TrustsWorkers => false;

    /// <summary>
    /// Gets whether nodes may join at any time without operator action, so that a sole manager cannot assume it is alone.
    /// </summary>
    public virtual bool ExpectsOthers => false;

    /// <summary>Gets the number of managers that the known machines can provide, or 0 if unknown.</summary>
    public virtual int ExpectedManagers => 0;

    /// <summary>Gets the number of hosts that agreed on this node as the cluster's creator, or 0 if it is not the creator.</summary>
    public int Founders { get; protected set; }

    /// <summary>Gets the label value that identifies this node to the leader as a peer, or null if it is not a peer.</summary>
    public virtual string? Label => null;

    /// <summary>Creates the membership that matches the configured options.</summary>
    public static Membership Of(NodeContext context)
    {
        SwarmNodeOptions options = context.Configured;
        return options.Peers.Count > 0
            ? new PeerMembership(context, new PeerList(options.Peers, context.Dependencies.Network, context.Time))
            : new TokenMembership(context, options.Cluster.JoinAddresses, options.Cluster.JoinToken ?? "");
    }

    /// <summary>Returns a membership of the same kind with no state from the previous cluster.</summary>
    public virtual Membership Restart() => this;

    /// <summary>Waits until this node has joined a cluster, or must create one.</summary>
    /// <returns>The saved identity, or null if this node must create the cluster.</returns>
    /// <exception cref="Core.SwarmException">The node cannot join. The message says why.</exception>
    public abstract Task<NodeCredentials?> JoinAsync(EntryKind kind, CancellationToken cancellationToken);

    /// <summary>Selects the addresses of a node that belongs to a cluster.</summary>
    public virtual Task SelectLocalAddressesAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Gets the address that the node chose to advertise, or an empty string if there is none.</summary>
    public abstract string GetSelectedAddress(ManagerAddress manager);

    /// <summary>Returns the address that the node would choose now, or null if there is none.</summary>
    public abstract Task<string?> FindAddressAsync(ManagerAddress manager, CancellationToken cancellationToken);

    /// <summary>Filters the addresses from <see cref="Discovery"/> down to the managers.</summary>
    public virtual Task<IReadOnlyList<string>> SelectManagersAsync(IReadOnlyList<string> addresses, CancellationToken cancellationToken) =>
        Task.FromResult(addresses);

    /// <summary>Creates additional gRPC services for the manager to host.</summary>
    /// <param name="manager">The local manager.</param>
    /// <param name="isDemoted">Returns whether the manager is being demoted, in which case new nodes join through other managers.</param>
    public virtual IReadOnlyList<ServerServiceDefinition> CreateServices(SwarmManager manager, Func<bool> isDemoted) => [];

    /// <summary>While the manager is the leader, watches for a second cluster on the same machines and records the result.</summary>
    /// <param name="manager">The local manager.</param>
    /// <param name="stopping">Canceled when the manager stops.</param>
    public virtual Task WatchOtherClustersAsync(SwarmManager manager, CancellationToken stopping) => Task.CompletedTask;
}
