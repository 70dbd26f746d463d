// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Hosting.Life;
using Swarm.Manager;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// How a node belongs to its cluster: as one of its peers, which a platform starts and replaces, or with a token that an operator gave it.
/// Everything that differs between the two is a member of this class. Methods are used only in the node's mailbox. Properties are thread-safe.
/// </summary>
internal abstract class Membership
{
    /// <summary>Gets how the node gets a cluster if it has none.</summary>
    public abstract EntryKind Entry { get; }

    /// <summary>Gets the addresses of managers to join. Empty if there is none.</summary>
    public virtual IReadOnlyList<string> JoinAddresses => [];

    /// <summary>Gets the join token. Empty if there is none.</summary>
    public virtual string JoinToken => "";

    /// <summary>Gets the source of managers, if the application has none of its own.</summary>
    public virtual IManagerDiscovery? Discovery => null;

    /// <summary>Gets whether the state directory is deleted with this host.</summary>
    public virtual bool IsEphemeral => false;

    /// <summary>Gets whether a node that its cluster has removed or forgotten joins again by itself.</summary>
    public virtual bool JoinsAgain => false;

    /// <summary>Gets whether the node selects its addresses at each start, because its machine can get other ones.</summary>
    public virtual bool SelectsAddresses => false;

    /// <summary>Gets whether managers pass on their votes when they stop. They then leave in each deployment, which is no problem.</summary>
    public virtual bool HandsOverVotes => false;

    /// <summary>Gets whether a worker can call the cluster as an application, because it could become a manager anyway.</summary>
    public virtual bool TrustsWorkers => false;

    /// <summary>Gets whether other nodes can come at any time without an operator. So a single manager is not alone.</summary>
    public virtual bool ExpectsOthers => false;

    /// <summary>Gets the number of managers that the known machines can provide. 0 if they are unknown.</summary>
    public virtual int ExpectedManagers => 0;

    /// <summary>Gets the number of hosts that have agreed that this node creates the cluster. 0 if it has not created it.</summary>
    public int Founders { get; protected set; }

    /// <summary>Gets the value with which the node tells the leader that it is a peer. Null if it is none.</summary>
    public virtual string? Label => null;

    /// <summary>Selects the kind from the options of the program.</summary>
    public static Membership Of(NodeContext context)
    {
        SwarmNodeOptions options = context.Configured;
        return options.Peers.Count > 0
            ? new PeerMembership(context, new PeerList(options.Peers, context.Dependencies.Network, context.Time))
            : new TokenMembership(context, options.Cluster.JoinAddresses, options.Cluster.JoinToken ?? "");
    }

    /// <summary>Gets a membership of the same kind that knows nothing about an earlier cluster.</summary>
    public virtual Membership Restart() => this;

    /// <summary>Waits until this node has joined a cluster, or must create one.</summary>
    /// <returns>The saved identity. Null if this node must create the cluster.</returns>
    /// <exception cref="Core.SwarmException">The node cannot join. The message says why.</exception>
    public abstract Task<NodeCredentials?> JoinAsync(EntryKind kind, CancellationToken cancellationToken);

    /// <summary>Selects the addresses of a node that belongs to a cluster.</summary>
    public virtual Task UseOwnAddressesAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Gets the address that the node has selected for other nodes. Empty if it has none.</summary>
    public abstract string GetSelectedAddress(ManagerAddress manager);

    /// <summary>Finds the address that the node would select now. Null if there is none.</summary>
    public abstract Task<string?> FindAddressAsync(ManagerAddress manager, CancellationToken cancellationToken);

    /// <summary>Selects the managers among the addresses of <see cref="Discovery"/>.</summary>
    public virtual Task<IReadOnlyList<string>> SelectManagersAsync(IReadOnlyList<string> addresses, CancellationToken cancellationToken) =>
        Task.FromResult(addresses);

    /// <summary>Creates the further services of a manager part.</summary>
    /// <param name="manager">The manager part.</param>
    /// <param name="isDemoted">Gets whether the manager part leaves. New nodes then use the other managers.</param>
    public virtual IReadOnlyList<ServerServiceDefinition> CreateServices(SwarmManager manager, Func<bool> isDemoted) => [];

    /// <summary>While a manager leads, looks for another cluster on the same machines, and stores the result.</summary>
    /// <param name="manager">The manager part.</param>
    /// <param name="stopping">Cancelled when the manager part stops.</param>
    public virtual Task WatchOtherClustersAsync(SwarmManager manager, CancellationToken stopping) => Task.CompletedTask;
}
