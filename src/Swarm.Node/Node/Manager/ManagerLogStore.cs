// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// Creates or opens a manager's log, or initializes an empty one by joining the other managers. Use only on the node's mailbox.
/// </summary>
/// <param name="context">The node context.</param>
/// <param name="keys">The log encryption keys.</param>
/// <param name="address">The addresses of this manager.</param>
/// <param name="managers">The other managers.</param>
internal sealed class ManagerLogStore(NodeContext context, NodeKeys keys, ManagerAddress address, KnownManagers managers)
{
    /// <summary>The timeout for a single join request.</summary>
    public static readonly TimeSpan JoinCallTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan JoinDelay = TimeSpan.FromSeconds(1);

    private ManagerStateDirectory State => context.Dependencies.ManagerState;

    /// <summary>Creates the log for a new cluster.</summary>
    /// <exception cref="SwarmException">The directory contains the log of another cluster, or a disk operation failed.</exception>
    public ManagerDisk Create()
    {
        NodeCredentials node = context.Current;
        ManagerKeys opened = keys.Open();
        using (ManagerDisk? left = State.OpenLog(opened))
        {
            if (left?.Initial is { } log && (log.Entries.Length > 1 || log.Snapshot.Index > 0))
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"{State.Path} contains a manager log for cluster {left.Identity.Group}, but not its certificate. "
                        + "The node will not overwrite it with a new cluster. Restore the certificates, or use an empty state directory."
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

    /// <summary>Opens the existing log, or joins the other managers if there is none.</summary>
    /// <param name="accepted">Called when the other managers have accepted this manager, or may have accepted it.</param>
    /// <param name="isNewlyLocked">Called if the managers are locked and this node's private key is not yet encrypted.</param>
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

            // Discard any keys from an earlier attempt, since nothing was encrypted with them.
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
            // Force only once, since the node may later be demoted and then rejoin other managers.
            context.ForcesNewCluster = false;
            ManagerDisk alone = State.ForceNewCluster(opened, address.Advertised) ?? throw CreateLogLostError();
            HostingLog.ForcedNewCluster(context.Logger);
            return alone;
        }

        if (
            !context.Membership.ExpectsOthers
            && State.OpenOrRecoverAsSoleManager(opened, context.Current.Organization, context.Options.Recovery.ForceNewClusterFrom)
                is { } single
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
                    $"{address.Advertised} is the address of the manager to join, not of this node. Set --advertise-remote-api (in C#: "
                        + "SwarmNodeOptions.Addresses.Advertise) to this node's address."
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

                    // SwarmKit managers already count this one toward quorum, so if it crashes there may be no leader to resend the
                    // response. Save it before stopping the temporary server, which can be slow.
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

    // Unimplemented comes from a manager that is itself still joining. Unauthenticated is retried because anything could be listening at a
    // stale address.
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
            $"this manager's log or keys for cluster {context.Current.Organization} are missing from {State.Path}. "
                + $"If there are other managers, run 'swarmctl node demote {context.Current.NodeId}' on one of them "
                + "(in C#: Nodes.UpdateAsync), "
                + "empty the directory and rejoin. If Peers is set, emptying the directory is enough. "
                + "Restore an older copy of the directory only if this is the only manager."
        );
}
