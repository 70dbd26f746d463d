// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// Opens the log of a manager. A manager creates the log, opens an existing log, or receives an empty log from the other managers when it
/// joins them. Used only in the node's mailbox.
/// </summary>
/// <param name="context">The shared objects of the node.</param>
/// <param name="keys">The keys of the log.</param>
/// <param name="address">The addresses of this manager.</param>
/// <param name="managers">The other managers.</param>
internal sealed class ManagerLogStore(NodeContext context, NodeKeys keys, ManagerAddress address, KnownManagers managers)
{
    /// <summary>The timeout for a call that joins the other managers.</summary>
    public static readonly TimeSpan JoinCallTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan JoinDelay = TimeSpan.FromSeconds(1);

    private ManagerStateDirectory State => context.Dependencies.ManagerState;

    /// <summary>Creates the log of a new cluster.</summary>
    /// <exception cref="SwarmException">The directory contains the log of another cluster, or a disk operation failed.</exception>
    public ManagerDisk Create()
    {
        NodeCredentials node = context.Current;
        ManagerKeys opened = keys.Open();
        using (ManagerDisk? left = State.OpenLog(opened))
        {
            if (left is { Initial: { } log } && (log.Entries.Length > 1 || log.Snapshot.Index > 0))
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"{State.Path} contains the log of a manager of cluster {left.Identity.Group}, but not its certificate. "
                        + "The node does not overwrite it with a new cluster. "
                        + "Restore the certificates, or use an empty state directory."
                );
            }
        }

        ulong id = (new SeededRandom(context.Dependencies.Seed, 3).NextUInt64() >> 1) + 1;
        var member = new RaftMember
        {
            RaftId = id,
            NodeId = node.NodeId,
            Addr = address.Advertised,
        };
        return State.CreateCluster(opened, node.Organization, member);
    }

    /// <summary>Opens the existing log. If there is none, joins the other managers.</summary>
    /// <param name="accepted">Called when the other managers have accepted this manager, or may have accepted it.</param>
    /// <param name="isNewlyLocked">Called if the managers are locked, but the private key of this node was not encrypted until now.</param>
    /// <param name="cancellationToken">Cancels the join.</param>
    /// <exception cref="SwarmException">The log cannot be used, or the other managers rejected this manager.</exception>
    public async Task<ManagerDisk> OpenAsync(Action accepted, Action isNewlyLocked, CancellationToken cancellationToken)
    {
        if (!State.HasKeys)
        {
            // No unlock key is needed here. If managers are locked, the log contains the key.
            (JoinResponse joined, UnlockKey? key, ulong version) = State.LoadJoinResponse() is { } known
                ? (known, null, 0)
                : await JoinAsync(accepted, cancellationToken);

            // The keys of an earlier attempt have not encrypted anything. This also deletes them.
            keys.Close();
            State.SaveJoinResponse(joined);
            accepted();
            return CreateJoined(joined, key, version, isNewlyLocked);
        }

        // If there are keys, there must be a log. Without its log, this manager could vote twice in a term or lose entries that it
        // acknowledged.
        ManagerKeys opened = keys.Open();
        if (context.ForcesNewCluster)
        {
            // Do this only once. Later, the node can be demoted and become one of several managers again.
            context.ForcesNewCluster = false;
            ManagerDisk alone = State.ForceNewCluster(opened, address.Advertised) ?? throw CreateLogLostError();
            HostingLog.ForcedNewCluster(context.Logger);
            return alone;
        }

        if (
            !context.Membership.ExpectsOthers
            && State.OpenOrRecoverAlone(opened, context.Current.Organization, context.Options.Recovery.ForceNewClusterFrom) is { } single
        )
        {
            return single;
        }

        return State.OpenOrRepairLog(opened, context.Current.Organization, context.Current.NodeId) ?? throw CreateLogLostError();
    }

    private ManagerDisk CreateJoined(JoinResponse joined, UnlockKey? key, ulong version, Action isNewlyLocked)
    {
        ManagerKeys opened = keys.Open();
        opened.SetUnlockKey(key, version);
        ManagerDisk disk = State.CreateJoined(opened, context.Current.Organization, joined);
        if (key is not null)
        {
            isNewlyLocked();
        }

        return disk;
    }

    private async Task<(JoinResponse Joined, UnlockKey? Key, ulong Version)> JoinAsync(Action accepted, CancellationToken cancellationToken)
    {
        IReadOnlyList<string> others = await managers.FindAsync(isRequired: true, cancellationToken);
        if (others.Count == 0)
        {
            throw context.Membership.JoinAddresses.Contains(address.Advertised)
                ? new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"{address.Advertised} is the address of the manager to join, not of this node. "
                        + "Set the address of this node in --advertise-remote-api (in C#: SwarmNodeOptions.Addresses.Advertise)."
                )
                : CreateLogLostError();
        }

        using var limit = new CancellationTokenSource(context.Options.StartTimeout, context.Time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        await using var joining = new JoiningManager(context.CreateConnector(), context.Dependencies.Mailboxes.Create("joining"))
        {
            Options = context.Dependencies.Manager,
            MemoryLimit = MemoryBudget.Of(context.Dependencies.Mailboxes).Memory,
        };
        var serve = new RpcServerOptions
        {
            RemoteAddress = address.Listen,
            RemoteAddressSetting = ManagerRunner.RemoteAddressSetting,
            RemoteApiName = "temporary API for joining the managers",
            RemoteServices = joining.Services,
            Time = context.Time,
            Mailboxes = context.Dependencies.Mailboxes,
        };
        INodeTransport transport = context.Dependencies.Transport;
        await using IAsyncDisposable server = await transport.ServeAsync(serve, context.Credentials, cancellationToken);
        string last = "";
        try
        {
            for (int next = 0; ; next++)
            {
                try
                {
                    (JoinResponse Joined, UnlockKey? Key, ulong Version) response = await joining.JoinAsync(
                        context.Current.NodeId,
                        others[next % others.Count],
                        address.Advertised,
                        JoinCallTimeout,
                        linked.Token
                    );

                    // If there are SwarmKit managers, this manager already counts for the majority. So after a crash of this manager, there
                    // may be no leader that could repeat the response. Save it before the temporary server stops, which can take some time.
                    State.SaveJoinResponse(response.Joined);
                    return response;
                }
                catch (SwarmException e) when (IsTemporary(e.Code))
                {
                    last = e.Message;
                }

                await Task.Delay(JoinDelay, context.Time, linked.Token);
            }
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new SwarmException(
                SwarmErrorCode.DeadlineExceeded,
                $"the other managers did not accept this manager within {context.Options.StartTimeout.TotalSeconds:0} s"
                    + (last.Length > 0 ? $": {last}" : "")
            );
        }
        finally
        {
            if (joining.MayHaveJoined)
            {
                accepted();
            }
        }
    }

    // A manager that is still joining has not implemented these calls yet. A failed handshake says nothing about the other
    // managers, because anyone can be listening at an old address.
    private static bool IsTemporary(SwarmErrorCode code) =>
        code
            is SwarmErrorCode.Unavailable
                or SwarmErrorCode.DeadlineExceeded
                or SwarmErrorCode.NotLeader
                or SwarmErrorCode.OutcomeUnknown
                or SwarmErrorCode.Aborted
                or SwarmErrorCode.Unauthenticated
                or SwarmErrorCode.Unimplemented;

    private SwarmException CreateLogLostError() =>
        new(
            SwarmErrorCode.FailedPrecondition,
            $"the log or the keys of this manager of cluster {context.Current.Organization} are missing in {State.Path}. "
                + $"If there are other managers, run 'swarmctl node demote {context.Current.NodeId}' on one of them, empty the directory and join again. "
                + "With Peers, it is enough to empty the directory. Use an older copy of the directory only for the only manager."
        );
}
