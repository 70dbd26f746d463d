// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Lifecycle;

/// <summary>Asks the leader whether this node has the last copy of any data. Use only on the node's mailbox.</summary>
internal sealed class LeaveCheck(NodeContext context, ManagerRouter router, AgentRunner agent)
{
    // Long enough for a node that has just started, or for an election.
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>Throws if the leader objects to the caller's departure. One that can't tell has no objection.</summary>
    public static async Task AskAsync(CallInvoker manager, CancellationToken cancellationToken)
    {
        try
        {
            await new DataInventory.DataInventoryClient(manager).CheckLeaveAsync(new(), cancellationToken: cancellationToken);
        }
        catch (RpcException e) when (e.StatusCode != StatusCode.Unimplemented)
        {
            throw RpcErrors.ToSwarmException(e);
        }
        catch (RpcException)
        {
            // The leader is SwarmKit, or an older version.
        }
    }

    /// <summary>Throws if the node has a last copy. Without a leader, any data that the node knows of counts as one.</summary>
    public async Task RequireNoLastCopyAsync(CancellationToken cancellationToken)
    {
        bool hasData = agent.Agent is { } running && await running.HasDataAsync();

        // A node that runs no containers must not be held up by a cluster that is gone.
        bool isPatient = hasData || context.Dependencies.Executors.Any(static executor => executor.Data is not null);
        long started = context.Time.GetTimestamp();
        for (int failures = 0; await TryAskAsync(failures, cancellationToken) is { } problem; failures++)
        {
            if (isPatient && context.Time.GetElapsedTime(started) < MaxWait)
            {
                await Task.Delay(RetryDelay, context.Time, cancellationToken);
                continue;
            }

            if (!hasData)
            {
                return;
            }

            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"this node has volumes, workspaces or snapshots, and no manager confirmed that other nodes have copies ({problem}). "
                    + "Try again when the managers are reachable. To give the data up, leave with --force (in C#: force: true)"
            )
            {
                Reason = NodeData.LastCopyReason,
            };
        }
    }

    // Returns why there was no answer, or null if the node may leave.
    private async Task<string?> TryAskAsync(int failures, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(AttemptTimeout, context.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            await using IRpcConnection connection = router.Connect(failures, isCritical: false);
            await AskAsync(connection.Invoker, limit.Token);
            return null;
        }
        catch (Exception e) when (e is OperationCanceledException or SwarmException { Reason: not NodeData.LastCopyReason })
        {
            cancellationToken.ThrowIfCancellationRequested();
            return timeout.IsCancellationRequested ? "none responded in time" : e.Message.TrimEnd('.');
        }
    }
}
